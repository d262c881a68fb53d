# `make` lists the main targets, and `make help-all` all of them. Each builds what it runs and installs any missing Debian
# packages (which needs root or sudo), so it works on a clean clone.

SHELL := /bin/bash
.DEFAULT_GOAL := help
# No target names a file.
.PHONY: help help-all toolchain fetch linters $(shell awk -F: '/^[a-z-]+:.*\#\# / { print $$1 }' Makefile)

# Options that you can set, for example `make bench ARGUMENTS=--quick`.
ARGUMENTS ?=
TEST_ARGUMENTS ?=
MUTANT_ARGUMENTS ?= --trials 3
# The cache directory from which `make packages` takes the models, or "none".
PACKED_MODEL ?= .build/packed
# Whether `make packages` also packs mneme-index, which needs libpq: "yes" or "none".
PACKED_INDEX ?= yes
# A finished build from which `make wheel` links the executable. By default it makes an optimised build first.
WHEEL_BUILD ?=

BUILD_PACKAGES := libsqlite3-dev liblz4-dev libssl-dev zlib1g-dev libpq-dev libjemalloc-dev pkg-config git
TEST_PACKAGES := zip xz-utils openssl curl python3 python3-venv jq sqlite3 gcc fish iproute2
LINT_PACKAGES := git python3 flake8 mypy shellcheck cppcheck eslint node-typescript
BENCH_PACKAGES := postgresql etcd-server etcd-client golang-go golang-etcd-server-dev
# For network partitions in the kernel, which only root can create.
NAMESPACE_PACKAGES := iproute2 nftables
# ICU is needed only for its licence text, which Foundation's built-in copy lacks. From Debian 13 on, the static
# libcrypto needs zstd.
PACKING_PACKAGES := dpkg-dev python3 ca-certificates libicu-dev libzstd-dev

# The files of a language that `make lint` checks.
checked = $(or $(shell scripts/lint-files $(1)),$(error scripts/lint-files found no $(1) files))
# Python that imports packages of the virtual environment, and Python tests without type annotations.
WITH_PACKAGES := bench/mneme/growth Tests/Integration/SignIn/% bench/postgres/% Tests/Integration/Fleet/% examples/%
UNTYPED := Tests/Integration/Runners/% Tests/Integration/Manual/% Tests/Integration/Comparison/% \
    Tests/Integration/CommandLine/members.py Tests/Integration/Defaults/% Tests/Integration/Facts/% \
    Tests/Integration/Users/%

DEBUG := .build/debug/mneme
RELEASE := .build/release/mneme
SIMULATOR := .build/release/mneme-sim
MUTANT_SIMULATOR := .build-mutants/release/mneme-sim
# These build optimised products, separated by commas. `make check-all` builds everything first, and then replaces them
# with `:`.
BUILD := scripts/build release
BUILD_MUTANT := scripts/mutants build
HARNESS_PRODUCTS := mneme,mneme-jepsen,DiskShim,ClockShim,NameShim
WITH_PGVECTOR := MNEME_BUILD=.build/release Tests/Integration/SharedIndex/with-pgvector
# The programs of the virtual environment that `scripts/python-environment` creates.
PYTHON_TOOLS := $(CURDIR)/.build/python/bin
TEST_MODELS := all-MiniLM-L6-v2 ms-marco-MiniLM-L6-v2 all-MiniLM-L12-v2
JUDGE_WEIGHTS := Sources/Embedding/CJudgeWeights/judge.safetensors
MULTILINGUAL_MODEL := paraphrase-multilingual-mpnet-base-v2
MULTILINGUAL_RERANKER := mmarco-mMiniLMv2-L12-H384-v1
# Faults between federated stores, and faults in the cluster's own nodes.
MESH_FAULTS := stores-cut,stores-kill,stores-trouble,kill,transfer

MAIN_TARGETS := demo faults example test check-all lint format build chaos sim bench packages

help:
	@for target in $(MAIN_TARGETS); do printf '  make %-10s %s\n' $$target "$$(sed -n "s/^$$target:.*## //p" Makefile)"; done
	@printf '\n`make help-all` lists the other targets.\n'

help-all:
	@awk -F':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' Makefile

##@ First steps

demo: debug ## start three nodes, write through each, kill the leader and verify that no write was lost
	@$(DEBUG) demo $(ARGUMENTS)

faults: fetch ## inject crashes, partitions and a disk fault into three nodes, check every write and make a report
	scripts/build debug $(HARNESS_PRODUCTS)
	@jepsen-like/short-run .build/debug $(ARGUMENTS)

example: debug ## let three agents share a memory, with plain writes, conditional writes and a lease
	@scripts/python-environment client
	@MNEME_EXECUTABLE=$(DEBUG) .build/python-client/bin/python -B -u examples/team/agents.py

test: setup ## run the tests for every commit; TEST_ARGUMENTS='--filter RaftCoreTests' selects any others
	@scripts/packages debian $(TEST_PACKAGES)
	@scripts/test $(TEST_ARGUMENTS)

check-all: toolchain ## run the slow tests and a short run of each campaign, for a release; ARGUMENTS='chaos sim' selects steps
	@scripts/packages debian python3 git
	@scripts/check-all $(ARGUMENTS)

check-platforms: ## as root: check the last commit on a minimal Debian 13 and on arm64, for a release
	@$(MAKE) --no-print-directory check-all ARGUMENTS='fresh-machine arm64'

# Short for `make check-all ARGUMENTS='--direct STEP …'`. A new step needs no name here.
STEP_ALIASES := lint-workflows mcp-clients test-crewai test-neon try-client try-external-model try-index try-monitoring \
    try-offsite try-openapi try-packages try-recovery try-regions try-rolling try-sign-in try-site try-wheel
.PHONY: $(STEP_ALIASES)
$(STEP_ALIASES):
	@scripts/packages debian python3
	@scripts/check-all --direct $@ $(ARGUMENTS)

##@ Build

build: fetch ## build the optimised executable, .build/release/mneme
	$(BUILD) mneme
	@ln -sf mneme .build/release/ai-memory

index: build ## build the indexer for PostgreSQL, .build/release/mneme-index
	$(BUILD) mneme-index

debug: fetch ## build the unoptimised executable, .build/debug/mneme
	scripts/build debug mneme

model: build ## download the embedding model and the reranker; MODELS=e5-small-v2 selects others
	@$(RELEASE) model fetch $(MODELS)

openapi: debug ## regenerate docs/openapi.json from the route table
	@scripts/packages debian python3
	@python3 Tests/Integration/ExternalTools/openapi.py $(DEBUG) --write

format: toolchain ## format every Swift file
	swift format --in-place --recursive --configuration .swift-format Sources Tests jepsen-like bench Package.swift

toolchain:
	@scripts/prerequisites toolchain

setup: toolchain ## install the Debian packages that the build needs
	@scripts/packages debian $(BUILD_PACKAGES)

fetch: setup
	@scripts/packages fetch

setup-all: toolchain ## install the Debian and Swift packages that the build, the tests and the linters need
	@scripts/packages debian $(BUILD_PACKAGES) $(TEST_PACKAGES) $(LINT_PACKAGES) patch
	@scripts/packages fetch

clean: ## remove all build products
	rm -rf .build .build-ci .build-mutants dist clients/typescript/dist bench/etcd/etcd-load

##@ Test

# A target of its own, because `make` expands the whole recipe of `lint`, which needs Python, before it runs a line.
linters: toolchain
	@scripts/packages debian $(LINT_PACKAGES)

lint: linters ## run the linters, and check import rules, mutant patches and the bug catalogue
	swift format lint --strict --recursive --configuration .swift-format Sources Tests jepsen-like bench Package.swift
	@scripts/tidy --self-test
	@scripts/tidy
	@scripts/mutants check
	@scripts/catalogue
	flake8 --max-line-length 120 $(call checked,python)
	mypy --strict --scripts-are-modules --cache-dir .build/mypy $(filter-out $(WITH_PACKAGES) $(UNTYPED),$(call checked,python))
	@scripts/python-environment
	$(PYTHON_TOOLS)/ruff check --no-cache clients/python
	$(PYTHON_TOOLS)/ruff format --no-cache --check clients/python
	MYPYPATH=Tests/Integration:Tests/Integration/Recovery:bench/locomo:bench:scripts $(PYTHON_TOOLS)/mypy --config-file clients/python/pyproject.toml --cache-dir .build/mypy-package clients/python/src clients/python/examples/remember.py \
		$(filter $(WITH_PACKAGES),$(call checked,python))
	shellcheck --shell bash $(call checked,shell)
	cppcheck --quiet --error-exitcode=1 --enable=warning,portability $(call checked,c)
	NODE_PATH=/usr/share/nodejs eslint --format unix --config scripts/eslintrc.json $(call checked,javascript)
	@# `--checkJs` would also check the exempt files that these import.
	@! grep --files-without-match '^// @ts-check' $(call checked,javascript) | sed 's|$$|: start it with // @ts-check|' | grep .
	tsc --allowJs --noEmit --strict --target es2022 --moduleResolution node --skipLibCheck $(call checked,javascript)
	NODE_PATH=/usr/share/nodejs eslint --format unix --ext .ts,.js,.cjs --ignore-pattern dist clients/typescript
	tsc --noEmit --strict --project clients/typescript

test-python: debug ## run only the tests of the Python package; ARGUMENTS='-k lease' selects some
	@scripts/python-environment
	@$(PYTHON_TOOLS)/pytest --quiet clients/python $(ARGUMENTS)

test-typescript: debug ## run only the tests of the TypeScript package; ARGUMENTS=slow runs the slow ones
	@scripts/test-typescript $(ARGUMENTS)

test-models: debug ## download the three models (315 MB) that the model parity tests of `make test` need
	@XDG_CACHE_HOME="$(CURDIR)/.build/test-models" $(DEBUG) model fetch $(TEST_MODELS)

mesh: setup ## run all federation tests
	@scripts/test --filter FederationTests

console: build model ## test the console in Chromium, including accessibility; ARGUMENTS=--pictures renews the screenshots
	@scripts/packages debian python3 python3-venv chromium fonts-inter pngquant
	@Tests/Integration/Console/run browse.py $(ARGUMENTS)

fuzz: fetch ## send a million generated inputs to the decoders, full-text queries and HTTP routes
	$(BUILD) mneme-sim
	@$(SIMULATOR) fuzz $(ARGUMENTS)

combinations: fetch ## mix keys, policies, undo, import and erasure in 2,000 seeded sequences
	$(BUILD) mneme-sim
	@$(SIMULATOR) combinations $(ARGUMENTS)

##@ Simulation

sim: fetch ## simulate clusters with faults; ARGUMENTS='--seeds 1..100 --profile member' selects runs
	$(BUILD) mneme-sim
	@$(SIMULATOR) bench
	@$(SIMULATOR) determinism --seeds 1..100
	@$(SIMULATOR) ledger
	@$(SIMULATOR) scenario --seeds 1..20
	@for scenario in addresses pacing handover handover-5; do $(SIMULATOR) scenario $$scenario --seeds 21..200 || exit; done
	@$(SIMULATOR) run $(or $(ARGUMENTS),--seeds 1..1000)
	@$(SIMULATOR) store --seeds 1..40
	@$(SIMULATOR) store --small-disks --seeds 1..40
	@$(SIMULATOR) promises --seeds 1..100
	@$(SIMULATOR) gossip --seeds 1..5

explore: fetch ## model-check the Raft core on small clusters
	$(BUILD) mneme-sim
	@$(SIMULATOR) explore $(ARGUMENTS)

mutants: fetch ## inject one bug at a time and check that the simulator finds it; MUTANT_ARGUMENTS='--trials 20'
	$(BUILD_MUTANT) mneme-sim
	@$(MUTANT_SIMULATOR) mutants $(MUTANT_ARGUMENTS)
ifeq ($(findstring --only,$(MUTANT_ARGUMENTS)),)
	@$(MUTANT_SIMULATOR) promises --mutant-attempts 2
	@$(MUTANT_SIMULATOR) store --mutant-attempts 1
endif

mesh-sim: fetch ## simulate federated stores on virtual time; ARGUMENTS='--seed 7 --trace' runs one seed
	$(BUILD) mneme-sim
	@$(SIMULATOR) mesh $(or $(ARGUMENTS),--count 500)

fleet-sim: fetch ## simulate three shards with moves and faults; ARGUMENTS='--seed 7 --trace' runs one seed
	$(BUILD) mneme-sim
	@$(SIMULATOR) fleet $(or $(ARGUMENTS),--count 300)

mutants-fleet: fetch ## inject one bug at a time into a fleet and check that its simulator finds it
	$(BUILD_MUTANT) mneme-sim
	@$(MUTANT_SIMULATOR) fleet $(or $(ARGUMENTS),--count 300)

##@ Fault injection on real processes

harness: fetch ## build the optimised executable and mneme-jepsen, the fault-injection harness
	$(BUILD) $(HARNESS_PRODUCTS)
	@ln -sf mneme .build/release/ai-memory
	@if [ "$$(id -u)" = 0 ]; then scripts/packages debian $(NAMESPACE_PACKAGES); fi

chaos: harness ## inject faults into real clusters for ten minutes; ARGUMENTS=--tls, or --namespaces as root
	@.build/release/mneme-jepsen chaos $(ARGUMENTS)
	@.build/release/mneme-jepsen cases --only D1,D2,D3,D4,D5,D6
	@.build/release/mneme-jepsen $(FLEET_RUN) --seconds 25

FLEET_RUN = run --workload fleet --nodes 3 --rate 100 --faults kill,pause,partition,shard-cut,root-down

fleet-chaos: harness ## move subtrees between three shards under faults for three minutes; ARGUMENTS='--seconds 600'
	@.build/release/mneme-jepsen $(FLEET_RUN) --seconds 180 $(ARGUMENTS)

cases: harness ## run the scenarios in which last-writer-wins systems lose data
	@.build/release/mneme-jepsen cases $(ARGUMENTS)

matrix: harness ## run every workload under every mix of faults (an hour); ARGUMENTS='--seconds 20' shortens it
	$(BUILD) mneme-former-peer
	@.build/release/mneme-jepsen matrix $(ARGUMENTS)

power: harness ## simulate power loss on all nodes 100 times and check every acknowledged write
	@.build/release/mneme-jepsen power $(ARGUMENTS)

small-disks: harness ## run chaos for an hour on disks that hold 2.5 times their data
	@.build/release/mneme-jepsen chaos --small-disks 96 --nodes 3 --rate 40 --seconds 450 $(ARGUMENTS)

agents: harness ## start ten agents on one empty directory, and kill them and their node while they write
	@.build/release/mneme-jepsen agents $(ARGUMENTS)

membership: build ## replace every member of a five-node cluster under load
	@$(RELEASE) drill membership $(ARGUMENTS)

upgrade: build ## upgrade a cluster from the last release under load; ARGUMENTS=--fleet upgrades two shards
	@scripts/packages debian python3
	@jepsen-like/mixed-versions.sh $(ARGUMENTS)

freshness: build ## check that recall through one node sees each write through another at once
	@$(RELEASE) drill freshness $(ARGUMENTS)

mesh-chaos: harness ## federate a cluster, a single node and two v0.6.3 peers under faults, and check that they converge
	$(BUILD) mneme-former-peer
	@.build/release/mneme-jepsen run --workload mesh --nodes 3 --rate 60 --faults $(MESH_FAULTS) $(ARGUMENTS)

mesh-titles: harness ## reuse and swap titles across federated stores, and check that no memory is lost
	$(BUILD) mneme-former-peer
	@for workload in titles titles-delayed; do \
	    .build/release/mneme-jepsen run --workload $$workload --nodes 3 --faults $(MESH_FAULTS),stores-reject $(ARGUMENTS) || exit; \
	done

mutants-real: harness ## inject one bug at a time into real nodes and check that the harness finds it
	$(BUILD_MUTANT) mneme
	@.build/release/mneme-jepsen mutants --mneme .build-mutants/release/mneme $(ARGUMENTS)

mutants-index: fetch ## inject one bug at a time into the feed and mneme-index, and check that the kill campaign finds it
	@scripts/packages debian python3 postgresql
	$(BUILD_MUTANT) mneme,mneme-index
	@MNEME_BUILD=.build-mutants/release python3 -B Tests/Integration/SharedIndex/faults.py --mutants $(ARGUMENTS)

##@ Benchmarks

bench: build ## compare three nodes with PostgreSQL and etcd, and the vector index with other libraries; ARGUMENTS=--quick
	@scripts/packages debian $(BENCH_PACKAGES)
	$(BUILD) ann-bench
	cd bench/etcd && GO111MODULE=off GOPATH=/usr/share/gocode GOFLAGS= go build -o etcd-load .
	@bench/run $(ARGUMENTS)

bench-index: index ## measure mneme-index: first copy, lag under load and vectors; ARGUMENTS=--help
	@scripts/packages debian python3
	@XDG_CACHE_HOME="$(CURDIR)/.build/test-models" $(RELEASE) model fetch
	@$(WITH_PGVECTOR) bench/index/run $(ARGUMENTS)

failover: build ## kill the leader under load 20 times and measure the time until the next write
	@$(RELEASE) drill kill-leader --repetitions 20 $(ARGUMENTS)

eval: build model ## measure recall quality in a month, on technical texts, on generated questions and, without ARGUMENTS, beside other stores
	$(BUILD) mneme-eval
	@bench/month/replay $(RELEASE)
	@bench/changes/measure $(RELEASE)
	@bench/context/score $(RELEASE)
	@bench/rankings/compare $(RELEASE)
	@.build/release/mneme-eval --serve $(RELEASE) --shards 8 $(ARGUMENTS)
	@$(if $(ARGUMENTS),:,bench/locomo/run $(RELEASE))

judge: test-models ## train the judge of later facts again (20 minutes), and renew its test fixture; ARGUMENTS='--seed 1'
	python3 -m venv .build/training
	.build/training/bin/pip install --quiet --requirement training/requirements.txt
	.build/training/bin/python -B training/train.py .build/test-models/mneme $(JUDGE_WEIGHTS) $(ARGUMENTS)
	.build/training/bin/python -B training/fixture.py .build/test-models/mneme $(JUDGE_WEIGHTS) Tests/EmbeddingTests/Fixtures/judge.jsonl

eval-index: index ## measure how well the shared index chooses the shards of a recall; ARGUMENTS=--help
	$(BUILD) mneme-eval
	@XDG_CACHE_HOME="$(CURDIR)/.build/test-models" $(RELEASE) model fetch
	@$(WITH_PGVECTOR) python3 -B Tests/Integration/SharedIndex/agreement.py $(ARGUMENTS)

eval-languages: build ## measure recall quality in eleven languages with the multilingual models (1.6 GB)
	@$(RELEASE) model fetch $(MULTILINGUAL_MODEL) $(MULTILINGUAL_RERANKER)
	$(BUILD) mneme-eval
	@MNEME_MODEL=$(MULTILINGUAL_MODEL) .build/release/mneme-eval --serve $(RELEASE) --languages --split held-out \
	    --modes keyword,vector,default,rerank --rounds 0 $(ARGUMENTS)

console-speed: build ## measure search latency in the console with 100 000 memories; ARGUMENTS=--model
	@scripts/packages debian python3 python3-venv chromium
	@Tests/Integration/Console/run speed.py $(ARGUMENTS)

##@ Packaging

packages: build ## build the Debian package, archive, image, chart and compose file in dist/
	@scripts/packages debian $(PACKING_PACKAGES)
	@[ "$(PACKED_MODEL)" = none ] || XDG_CACHE_HOME="$$(realpath -m "$(PACKED_MODEL)")" $(RELEASE) model fetch
ifeq ($(PACKED_INDEX),yes)
	@scripts/packages debian libpq-dev
	$(BUILD) mneme-index
endif
	@packaging/build .build/release "$(PACKED_MODEL)" dist "$(PACKED_INDEX)"

wheel: $(if $(WHEEL_BUILD),,build) ## build the Python wheels in dist/, with and without the executable
	@scripts/packages debian $(PACKING_PACKAGES)
	@scripts/python-environment
	@$(PYTHON_TOOLS)/python packaging/wheel $(or $(WHEEL_BUILD),.build/release) dist

npm-package: ## pack the TypeScript client as dist/mnemedb-VERSION.tgz
	@scripts/packages debian node-typescript $$(command -v npm > /dev/null || echo npm)
	@mkdir -p dist
	cd clients/typescript && npm pack --offline --no-update-notifier --loglevel warn --pack-destination ../../dist

site: ## build the manual as a site with search, in .build/site and as an archive in dist/
	@scripts/packages debian python3 python3-venv
	@scripts/site/build
