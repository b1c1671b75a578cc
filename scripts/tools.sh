#!/bin/sh
# Prints a directory with the programs that tests need beside Node. They are installed from conda-forge at the first call.
set -eu
packages='kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0 etcd=3.4.16 coredns=1.8.4
  actionlint=1.7.12 shellcheck jq'
cache=${XDG_CACHE_HOME:-$HOME/.cache}/safekeeper-operator
prefix=$cache/tools-$(echo "$packages" | cksum | cut -d ' ' -f 1)

if [ ! -e "$prefix/.installed" ]; then
  conda=$(command -v micromamba || command -v mamba || command -v conda) || {
    echo 'kube-apiserver, etcd and helm come from conda-forge: install micromamba, mamba or conda' >&2
    exit 1
  }
  mkdir -p "$cache"
  # Test files that run at once install once.
  exec 9>"$prefix.lock"
  if command -v flock >/dev/null; then flock -w 1200 9; fi
  if [ ! -e "$prefix/.installed" ]; then
    rm -rf "$prefix"
    # shellcheck disable=SC2086
    "$conda" create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge $packages >&2
    touch "$prefix/.installed"
  fi
fi
echo "$prefix/bin"
