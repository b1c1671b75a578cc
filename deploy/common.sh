# shellcheck shell=sh
# Shared by the scripts of this directory, which run in the root of the repository.

fail() { echo "error: $*" >&2; exit 2; }

check_image() {
  case ${IMG:-} in
    '' | [!a-z0-9]* | *[!A-Za-z0-9._:/@-]* | *//* | *[:/@])
      fail "IMG must be an image like registry.example.com/safekeeper-operator:0.4.0, not \"${IMG:-}\"" ;;
  esac
}
