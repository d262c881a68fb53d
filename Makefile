# The commands of this project. `make` alone lists them.
# Each one installs the Debian packages it needs (only when they are missing, which takes root or sudo) and builds what
# it runs, so that it works on a clean clone with nothing else typed.

SHELL := /bin/bash
.DEFAULT_GOAL := help

# What SwiftPM needs beside the Swift toolchain: three libraries, and pkg-config to find them.
BUILD_PACKAGES := libsqlite3-dev liblz4-dev libssl-dev pkg-config
# What the tests speak TLS with.
TEST_PACKAGES := openssl curl python3 jq sqlite3
# What the measurement beside etcd needs on top.
BENCH_PACKAGES := etcd-server etcd-client golang-go golang-etcd-server-dev

RELEASE := .build/release/mneme
# Passed on to `swift test`, e.g. make test TEST_ARGUMENTS='--filter RaftCoreTests'
TEST_ARGUMENTS ?=
# Passed on to the demo, the measurement and the fault runs, e.g. make bench ARGUMENTS=--quick
ARGUMENTS ?=
# What lets the harness cut the network of the kernel itself; used by root only.
NAMESPACE_PACKAGES := iproute2 nftables
# Between the stores and to those beside the cluster, and to the nodes of the cluster itself.
MESH_FAULTS := stores-cut,stores-kill,stores-trouble,kill,transfer
# What makes the packages. ICU is there for its licence alone: Foundation has its own copy inside, without that text.
PACKING_PACKAGES := dpkg-dev python3 ca-certificates libicu-dev
# What tries them: clean systems, and containers without an engine. Helm and Docker Compose 2 are not in Debian 12.
TRYING_PACKAGES := debootstrap systemd-container skopeo umoci procps dnsmasq-base iproute2 python3-yaml
# The cache that the models are fetched into and packed from, or "none".
PACKED_MODEL ?= .build/packed
MULTILINGUAL_MODEL := paraphrase-multilingual-mpnet-base-v2
MULTILINGUAL_RERANKER := mmarco-mMiniLMv2-L12-H384-v1
# Passed on to the run over the mutants.
MUTANT_ARGUMENTS ?= --trials 3

.PHONY: packages try-packages
.PHONY: help demo test lint format build harness bench chaos matrix cases power failover mesh mesh-chaos mesh-titles mesh-sim sim explore mutants mutants-real membership upgrade \
    small-disks agents mcp-clients freshness fuzz model eval setup clean

help: ## list the commands
	@awk -F':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile

demo: build ## build, boot three nodes, kill the leader while writing, verify that nothing acknowledged was lost
	@$(RELEASE) demo $(ARGUMENTS)

# Real processes and sockets after the rest: they wait with deadlines, and the searches before them take every core.
test: setup ## run every test
	@scripts/packages debian $(TEST_PACKAGES)
	@scripts/packages fetch
ifeq ($(TEST_ARGUMENTS),)
	@scripts/test --skip 'EndToEndTests|ServerTests|TCPTransportTests|PeerMembershipTests|HostilePeerTests|FormerPeerTests|TLSTests'
	@scripts/test --skip-build --no-parallel --filter 'EndToEndTests|ServerTests|TCPTransportTests|PeerMembershipTests|HostilePeerTests|FormerPeerTests|TLSTests'
else
	@scripts/test $(TEST_ARGUMENTS)
endif

lint: ## check the format of every Swift file, and the rules of the house
	swift format lint --strict --recursive --configuration .swift-format Sources Tests jepsen-like bench Package.swift
	@scripts/tidy --self-test
	@scripts/tidy
	@scripts/mutants check
	@command -v python3 > /dev/null || scripts/packages debian python3
	@scripts/catalogue

format: ## rewrite every Swift file in the project's format
	swift format --in-place --recursive --configuration .swift-format Sources Tests jepsen-like bench Package.swift

build: setup ## build the optimised executable, .build/release/mneme
	@scripts/packages fetch
	scripts/swift build -c release --product mneme
	@ln -sf mneme .build/release/ai-memory

packages: build ## make the Debian package, the archive, the image, the chart and the compose file, in dist/
	@scripts/packages debian $(PACKING_PACKAGES)
	@[ "$(PACKED_MODEL)" = none ] || XDG_CACHE_HOME="$$(realpath -m "$(PACKED_MODEL)")" $(RELEASE) model fetch
	@packaging/build .build/release "$(PACKED_MODEL)" dist

try-packages: packages ## as root: install, upgrade and remove them in clean systems; ARGUMENTS=deb for one part
	@scripts/packages debian $(TRYING_PACKAGES)
	@packaging/try/run dist $(ARGUMENTS)

bench: build ## measure three nodes beside a three-node etcd, and the vector index beside others; ARGUMENTS=--quick
	@scripts/packages debian $(BENCH_PACKAGES)
	scripts/swift build -c release --product ann-bench
	cd bench/etcd && GO111MODULE=off GOPATH=/usr/share/gocode GOFLAGS= go build -o etcd-load .
	@bench/run $(ARGUMENTS)

model: build ## fetch the embedding model and the reranker from huggingface.co; MODELS=e5-small-v2 for others
	@$(RELEASE) model fetch $(MODELS)

eval: build model ## ask questions with known answers, for each ranking, before and after use; ARGUMENTS=--quick
	scripts/swift build -c release --product mneme-eval
	@.build/release/mneme-eval --serve $(RELEASE) $(ARGUMENTS)

.PHONY: eval-languages
eval-languages: build ## the same questions in eleven languages and across two, with the multilingual models (1.6 GB)
	@$(RELEASE) model fetch $(MULTILINGUAL_MODEL) $(MULTILINGUAL_RERANKER)
	scripts/swift build -c release --product mneme-eval
	@MNEME_MODEL=$(MULTILINGUAL_MODEL) .build/release/mneme-eval --serve $(RELEASE) --languages --split held-out \
	    --modes keyword,vector,default,rerank --rounds 0 $(ARGUMENTS)

harness: build ## build mneme-jepsen, which breaks real clusters, and what it needs
	scripts/swift build -c release --product mneme-jepsen
	scripts/swift build -c release --product DiskShim
	scripts/swift build -c release --product ClockShim
	@if [ "$$(id -u)" = 0 ]; then scripts/packages debian $(NAMESPACE_PACKAGES); fi

chaos: harness ## hurt real clusters for five minutes, and check every promise; ARGUMENTS=--tls, or --namespaces for root
	@.build/release/mneme-jepsen chaos $(ARGUMENTS)
	@.build/release/mneme-jepsen cases --only D1,D2,D3,D4,D5,D6

matrix: harness ## every workload under every mix of faults: an hour; ARGUMENTS='--seconds 20' for less
	scripts/swift build -c release --product mneme-former-peer
	@.build/release/mneme-jepsen matrix $(ARGUMENTS)

small-disks: harness ## an hour of chaos for three nodes on disks that hold 2.5 times their data; ARGUMENTS='--seconds 20' for less
	@.build/release/mneme-jepsen chaos --small-disks 96 --nodes 3 --rate 40 --seconds 450 $(ARGUMENTS)

cases: harness ## the situations in which systems that keep the last write lose data
	@.build/release/mneme-jepsen cases $(ARGUMENTS)

agents: harness ## ten agents start at once on one empty directory, and store while they and their node are killed
	@.build/release/mneme-jepsen agents $(ARGUMENTS)

mcp-clients: build ## call all MCP tools with the official Python client, which is fetched by pip
	@scripts/packages debian python3 python3-venv
	@Tests/Integration/MCPSession/official

.PHONY: try-client
try-client: build ## build a program in another package on MnemeClient, without and with TLS, and run it
	@scripts/try-client $(RELEASE)

console: build model ## use the console in Chromium and check its accessibility; ARGUMENTS=--pictures renews those of the docs
	@scripts/packages debian python3 python3-venv chromium fonts-inter pngquant
	@Tests/Integration/Console/run browse.py $(ARGUMENTS)

console-speed: build ## time from a key to its results in the console, with 100 000 memories; ARGUMENTS=--model
	@scripts/packages debian python3 python3-venv chromium
	@Tests/Integration/Console/run speed.py $(ARGUMENTS)

.PHONY: console console-speed

.PHONY: openapi try-openapi try-monitoring
openapi: setup ## write docs/openapi.json from the table of routes
	@scripts/packages debian python3
	scripts/swift build --product mneme
	@python3 Tests/Integration/ExternalTools/openapi.py .build/debug/mneme --write

try-openapi: build ## validate docs/openapi.json, generate a client from it and run that; the tools are fetched by pip
	@scripts/packages debian python3 python3-venv
	@scripts/try-openapi $(RELEASE)

try-monitoring: build ## let Prometheus watch three nodes with the shipped alerts and dashboard, and kill two of them
	@scripts/packages debian python3 prometheus
	@python3 Tests/Integration/ExternalTools/monitoring.py $(RELEASE)

power: harness ## cut the power of all nodes a hundred times, and look for every acknowledged write
	@.build/release/mneme-jepsen power $(ARGUMENTS)

failover: build ## kill -9 the leader under load, again and again, and measure until the next write
	@$(RELEASE) drill kill-leader --repetitions 20 $(ARGUMENTS)

mesh: setup ## put real nodes beside nodes of v0.6.3: away, hanging, an hour apart, ten thousand rows of one time
	@scripts/packages fetch
	@MNEME_MESH=1 scripts/test --no-parallel --filter FederationTests

mesh-chaos: harness ## a cluster, a single node and two of v0.6.3 tell each other everything, with faults; all have to agree at the end
	scripts/swift build -c release --product mneme-former-peer
	@.build/release/mneme-jepsen run --workload mesh --nodes 3 --rate 60 --faults $(MESH_FAULTS) $(ARGUMENTS)

mesh-titles: harness ## reuse and swap titles across the same stores, without and with delay; no acknowledged memory may be lost
	scripts/swift build -c release --product mneme-former-peer
	@for workload in titles titles-delayed; do \
	    .build/release/mneme-jepsen run --workload $$workload --nodes 3 --faults $(MESH_FAULTS),stores-reject $(ARGUMENTS) || exit; \
	done

mesh-sim: setup ## the same workload on virtual time; ARGUMENTS='--seed 7 --trace' for one seed
	@scripts/packages fetch
	scripts/swift build -c release --product mneme-mesh-sim
	@.build/release/mneme-mesh-sim $(or $(ARGUMENTS),--count 500)

explore: setup ## drive the consensus core through every interleaving of small clusters
	@scripts/packages fetch
	scripts/swift build -c release --product mneme-sim
	@.build/release/mneme-sim explore $(ARGUMENTS)

mutants: setup ## inject one bug at a time and see that it is caught; MUTANT_ARGUMENTS='--trials 20' for the full table
	@scripts/packages fetch
	scripts/mutants build mneme-sim
	@.build-mutants/release/mneme-sim mutants $(MUTANT_ARGUMENTS)

fuzz: setup ## a million hostile inputs to the decoders, to the full-text queries and to the HTTP routes
	@scripts/packages fetch
	scripts/swift build -c release --product mneme-fuzz
	@.build/release/mneme-fuzz $(ARGUMENTS)

mutants-real: harness ## real nodes with one bug after another, which the harness has to find from outside
	scripts/mutants build mneme
	@.build/release/mneme-jepsen mutants --mneme .build-mutants/release/mneme $(ARGUMENTS)

membership: build ## change all of a cluster of five under load, and check every write and read
	@$(RELEASE) drill membership $(ARGUMENTS)

freshness: build ## store, update and delete through one node, recall through another at once: no miss, no ghost
	@$(RELEASE) drill freshness $(ARGUMENTS)

upgrade: build ## bring a cluster of an earlier build to this one under load, and check every write and read
	@jepsen-like/mixed-versions.sh $(ARGUMENTS)

sim: setup ## simulate clusters with faults; ARGUMENTS='--seeds 1..100 --profile member' for a choice
	@scripts/packages fetch
	scripts/swift build -c release --product mneme-sim
	@.build/release/mneme-sim bench
	@.build/release/mneme-sim determinism --seeds 1..100
	@.build/release/mneme-sim ledger
	@.build/release/mneme-sim run $(or $(ARGUMENTS),--seeds 1..1000)
	@.build/release/mneme-sim store --seeds 1..40
	@.build/release/mneme-sim store --small-disks --seeds 1..40
	@.build/release/mneme-sim promises --seeds 1..100

setup: ## install the Debian packages that the build needs, if they are missing
	@scripts/packages debian $(BUILD_PACKAGES)

clean: ## remove everything that was built
	rm -rf .build .build-mutants dist bench/etcd/etcd-load
