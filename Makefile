SHELL := /bin/sh
.DEFAULT_GOAL := help

# One install a lock file: a fresh clone installs, later runs are free.
node_modules/.installed: package.json package-lock.json
	@node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' || { echo "This project needs Node 26 or later, not $$(node --version)." >&2; exit 1; }
	@echo 'Installing packages. The first time this can take minutes ...'
	@npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error
	@touch $@

## help: print this list
help:
	@sed -n 's/^## //p' $(MAKEFILE_LIST) | awk -F': ' '{printf "  make %-14s %s\n", $$1, $$2}'

## demo: lose a safekeeper's disk on this machine and watch it heal (ARGS=--rescue loses two, ARGS=--keep leaves it running)
demo: build
	@node dist/safekeeper-operator.js demo $(ARGS)

## image: build the image IMG and push it (LOAD=kind or LOAD=minikube loads it there instead)
image:
	@deploy/image.sh

## deploy: install or upgrade the operator with the image IMG (OVERLAY=one-namespace applies that directory of deploy/)
deploy:
	@deploy/apply.sh $(OVERLAY)

## example: start three safekeepers with some timelines in the namespace neon (needs IMG)
example:
	@deploy/apply.sh example

## undeploy: remove the operator; the CRDs, your resources and the safekeepers stay
undeploy:
	kubectl delete -k deploy/operator --ignore-not-found --timeout=5m
	kubectl delete rolebinding,clusterrolebinding -A -l app.kubernetes.io/name=safekeeper-operator
	-kubectl delete -f deploy/protection/rollout-guard.yaml --ignore-not-found
	-kubectl delete clusterrolebinding,rolebinding,clusterrole,role,validatingadmissionpolicybinding,validatingadmissionpolicy -A -l safekeeper.dev/volumes
	kubectl delete pdb,configmap -A -l app.kubernetes.io/managed-by=safekeeper-operator

## test: the quick tests of every folder, in five minutes (FILE=test/domain for all tests there, also the slow ones)
test: build
	@TEST_TIER=$(if $(FILE),all,quick) npx vitest run $(FILE) $(VITEST_ARGS)

## test-all: also the files in test/slow.txt (TIER=slow for only those)
test-all: build
	@TEST_TIER=$(or $(TIER),all) npx vitest run $(FILE) $(VITEST_ARGS)

## test-unmended: check that each saved history of the simulation still fails without its mend
test-unmended: node_modules/.installed
	@UNMENDED=1 TEST_TIER=all npx vitest run test/simulation/found- $(VITEST_ARGS)

## test-real: what concerns the Kubernetes API, against a real kube-apiserver and etcd (needs micromamba, or KUBEBUILDER_ASSETS)
test-real: build envtest
	@npx vitest run --config test/vitest.real.config.ts $(FILE) $(VITEST_ARGS)

## envtest: install the real kube-apiserver and etcd from conda-forge once, outside of this directory
envtest: node_modules/.installed
	@node test/support/kubernetes/install-envtest.ts

## test-node: install, break things and heal on a real Kubernetes node (root on Debian; docs/internals/contributing.md)
test-node: build
	@test/node/machine during npx vitest run --config test/vitest.node.config.ts $(VITEST_ARGS)

## test-release: publish to a registry on this machine, and install from there on a real node (as test-node, on amd64)
test-release:
	@test/node/release

## test-neon: lose disks under a whole Neon, with and without the operator (needs NEON_BIN and POSTGRES_DISTRIB_DIR; HISTORIES=all for more)
test-neon: build
	@npx vitest run --config test/vitest.neon.config.ts $(VITEST_ARGS)

## soak: random faults without rest under a whole Neon, while the operator must not grow (as test-neon; MINUTES=45, SEED=1)
soak: build
	@node test/neon/run-soak.ts

## model: explore the recovery rules' state space in depth (minutes, gigabytes; ARGS="one loss" chooses rows by name)
model: node_modules/.installed
	@node test/model/deep.ts $(if $(ARGS),"$(ARGS)")

## simulate: play random histories of failures against the real controllers, in virtual time (COUNT=10000; docs/internals/simulation.md)
simulate: node_modules/.installed
	@node --max-semi-space-size=64 --single-threaded-gc test/simulation/simulate.ts

## mutants: change src/domain in small ways, and list what test/domain does not notice (FILE=src/domain/recovery/fence.ts for one file; hours in all)
mutants: node_modules/.installed
	@test -d node_modules/@stryker-mutator/vitest-runner || npm install --no-save --no-audit --no-fund --loglevel=error \
	  @stryker-mutator/core@10.3.0 @stryker-mutator/vitest-runner@10.3.0
	@npx stryker run test/stryker.config.json $(if $(FILE),--mutate "$(FILE)")

## check: formatting and lint everywhere, types in src
check: node_modules/.installed
	@npx biome format .
	@npx oxlint --type-aware --deny-warnings
	@npx tsc --noEmit -p src

## build: one bundle per command in dist/
build: node_modules/.installed
	@npm run --silent build

## bench-transfer: measure copying of timelines, against curl and tar (BENCH_SCALE=0.1 for a quick look)
bench-transfer: build
	@node bench/bench-transfer.ts $(ARGS)

## bench-control: measure the operator on a real kube-apiserver, against a minimal controller in Go (BENCH_SCALE=0.1 for a quick look)
bench-control: build envtest
	@node bench/bench-control.ts $(ARGS)

## bench-restore: measure refilling of an empty disk, against a safekeeper's own pulls and cp (SAFEKEEPER=path of Neon's program; BENCH_SCALE=0.1)
bench-restore: build
	@node bench/bench-restore.ts $(ARGS)

## crds: generate the CRD manifests from src/api, and copy them and deploy/monitoring into the chart
crds: build
	@node dist/safekeeper-operator.js crds --output-dir crds
	@cp crds/safekeeper.dev_*.yaml $(addprefix deploy/monitoring/,dashboard.json pod-monitor.yaml prometheus-rule.yaml) deploy/chart/files/

VERSION ?= $(shell node -p "require('./package.json').version")

## release: build all files of a release in release/, with checksums (IMAGE=address of your image)
release:
	@deploy/release.sh "$(VERSION)" $(if $(IMAGE),"$(IMAGE)")

## publish: make release, then push the image for amd64 and arm64 and the chart, and sign them (IMAGE=address, KEY=cosign.key)
publish:
	@deploy/publish.sh "$(VERSION)" "$(IMAGE)"

## docs: generate the pages of docs/ that come from the code, and the samples of output in all pages
docs: build
	@node scripts/docs/write.ts
	@WRITE_SAMPLES=1 npx vitest run samples.test

## picture: render docs/guides/status-page.webp, the README's picture (needs chromium)
picture: node_modules/.installed
	@node scripts/docs/picture.ts

.PHONY: picture image deploy example undeploy docs help demo release publish test test-all test-unmended test-release test-real test-node test-neon soak envtest model simulate mutants check build bench-transfer bench-control bench-restore crds
