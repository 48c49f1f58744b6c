# Every command that anybody needs, in one place. `make help` lists them; README.md names the two to start with.

SWIFT ?= swift
PYTHON ?= /usr/bin/python3
# The tests that `make check` runs, as a regular expression: `make check T=Freshness`, `make check T=test_routing`.
T ?=
# Processes for the Python tests; by default four per core.
JOBS ?=
# Seconds that each fuzzer gets: `make fuzz FUZZ_SECONDS=3600`. Within `make test-full` it is a short, fixed budget.
FUZZ_SECONDS ?= 300
FUZZ_SECONDS_IN_TEST ?= 15
# Of `make simulate`, `make simulate-many` and `make simulate-records`.
SEED ?=
NODES ?=
STEPS ?=
SEEDS ?= 1000
# A folder of recorded AWS cases, for `make test-vectors`.
VECTORS ?= ../shared/vectors
# A folder of real definitions, for `make corpus`.
CORPUS ?= ../shared/corpus
# The length of `make soak`, and more options for it.
MINUTES ?= 60
SOAK ?=
# Handed on to ops/chaos.
CHAOS ?=
# Handed on to bench/run: `make bench BENCH="1k tls --rounds 3"`, `make bench-cache BENCH="--keep"`.
BENCH ?=
# Handed on to ops/quickstart: `make run QUICKSTART="--ports auto"`.
QUICKSTART ?=
# The first of the two ports of `make run-serverless`.
PORT ?= 3000
# Where `make install` puts bin/ and share/.
PREFIX ?= /usr/local
# What `make package` makes; by default all of: deb wheel image functions-image.
PACKAGES ?=
# The Debian releases that `make package` builds for.
DEBIAN ?= 12 13
# The commit that `make test-changed` compares with.
BASE ?= HEAD
# Release 0.3.0, which `make test-upgrade` starts from.
RELEASE_COMMIT := d2c0018c
RELEASE := var/release-$(RELEASE_COMMIT)
# The Debian package that `make test-packages` upgrades from: release 0.3.0, built from its commit unless you name a ready-made one.
RELEASE_DEB ?= $(RELEASE)-deb/tidegate.deb

# For `tidegate version`.
export TIDEGATE_COMMIT ?= $(shell git rev-parse HEAD 2>/dev/null | cut -c1-7 | grep . || echo unknown)

# Backtraces and profiles name functions without debug information, and packages strip it. For a debugger: `make build DEBUG_INFO=dwarf`.
DEBUG_INFO ?= none
# The compiler spends an eighth of its time in malloc.
BUILD := GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000:glibc.malloc.top_pad=67108864 $(SWIFT) build
BUILD_RELEASE := $(BUILD) -c release -debug-info-format $(DEBUG_INFO)
# docs/internals/building.md compares the three builds. The quick build serves `make run` and `make test`, with the same flags.
BINARY := .build/release/tidegate
BUILD_QUICK := TIDEGATE_BUILD=quick $(BUILD_RELEASE) -Xswiftc -use-ld=lld
# The optimized build serves `make install`, the packages and the benchmarks.
OPTIMIZED := .build-optimized/release
BUILD_OPTIMIZED := TIDEGATE_BUILD=optimized $(BUILD_RELEASE) --scratch-path .build-optimized
# The debug build serves `make check`, because it compiles only the files that changed.
DEBUG := .build-debug/debug
BUILD_DEBUG := $(BUILD) --scratch-path .build-debug -debug-info-format none -Xswiftc -warnings-as-errors -Xswiftc -use-ld=lld
SWIFT_TESTS := $(PYTHON) -B Tests/Runners/swift_tests.py
PYTHON_TESTS := $(PYTHON) -B Tests/Runners/python_tests.py $(if $(JOBS),--processes $(JOBS))
PACKAGE_TESTS := TIDEGATE_BUILD=optimized TIDEGATE_DIST=$(CURDIR)/dist TIDEGATE_RELEASE_DEB=$(abspath $(RELEASE_DEB)) \
	$(PYTHON_TESTS) --binary $(OPTIMIZED)/tidegate --processes 1 --timeout 3600
RUN_STEPS := $(PYTHON) -B Tests/Runners/steps.py
# The stages of `make test`. `|` separates lanes that run side by side, and `!` marks a step without which the run cannot go on. The build
# of the product alone often leaves a core idle, so `build-tests` compiles it with the tests. Tests that load would disturb run last.
TEST_STAGES := 'setup-run! resolve!' 'build-tests! build! build-tools! | setup! lint site' 'test-python-shared | test-unit' \
	'test-python-alone test-budgets'
# Combines the exit codes of the two runners. A runner exits with 3 when no test matches, which only one of them may do.
VERDICT = case $$swift$$python in 00 | 03 | 30) echo "make $(1): passed" ;; *) echo "make $(1): FAILED"; exit 1 ;; esac
FUZZERS := $(notdir $(wildcard Tests/Fuzz/Corpus/*))
# Unoptimized like the debug build. The release configuration compiles each module as a whole, which is much faster for a first build.
BUILD_UNOPTIMIZED := $(BUILD_RELEASE) $(addprefix -Xswiftc ,-Onone -disable-cmo -DDEBUG -enable-testing -use-ld=lld)
BUILD_SANITIZED := $(BUILD_UNOPTIMIZED) --build-tests
BUILD_FUZZER := TIDEGATE_FUZZ=1 $(BUILD_UNOPTIMIZED) --scratch-path .build-fuzz -Xswiftc -sanitize=fuzzer,address
SANITIZED_TESTS := $(PYTHON) -B Tests/Runners/sanitized.py $(if $(JOBS),--processes $(JOBS))

.PHONY: help setup setup-run resolve build build-optimized build-tools build-tests run run-petstore run-serverless test test-full check lint format docs clean
.PHONY: install package package-here test-packages test-installs test-systemd test-upgrade test-pods
.PHONY: test-unit test-python test-integration test-parity test-vectors test-budgets test-simulation test-kills test-asan test-tsan
.PHONY: corpus fuzz simulate simulate-many simulate-records chaos soak bench bench-changes bench-gossip bench-steps bench-cache bench-throttle
.PHONY: test-python-shared test-python-alone test-changed test-races bench-kubernetes run-dynamodb run-product-page site
.DEFAULT_GOAL := help
.NOTPARALLEL:

help: ## list these targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-17s %s\n", $$1, $$2 }' Makefile

# At a low priority, because `make test` builds at the same time. The build needs both cores at first, and leaves one idle later.
setup: ## install what building and testing needs (as root), or say what is missing
	@nice -n 9 ops/setup test

setup-run:
	@ops/setup run

resolve: setup-run
	$(SWIFT) package resolve

build: setup-run ## build .build/release/tidegate, with the request path optimized
	$(BUILD_QUICK) --product tidegate

build-optimized: setup-run ## build .build-optimized/release/tidegate, for production
	$(BUILD_OPTIMIZED) --product tidegate

install: build-optimized ## install a binary that needs no Swift library, with man page and completions: make install PREFIX=~/.local
	@$(PYTHON) -B packaging/scripts/package.py --install "$(DESTDIR)$(PREFIX)"

package: ## write packages for Debian 12 and 13, a wheel and two container images to dist/ (as root)
ifeq ($(shell id -u),0)
	@ops/setup package
	@$(PYTHON) -B packaging/scripts/releases.py $(PACKAGES) --debian $(DEBIAN)
else
	@echo "package: without root, the packages are built for this machine's distribution only"
	@$(MAKE) package-here
endif

package-here: build-optimized ## make those packages from this machine's own build, for its distribution only
	@ops/setup package
	@$(PYTHON) -B packaging/scripts/package.py $(PACKAGES)

# The program that the recorded AWS cases run beside the gateway.
build-tools: build
	$(BUILD_QUICK) --product sign-request

build-tests: setup-run ## build the unit tests, the fuzzers' replays and the simulators, with the modules of make build
	$(BUILD_QUICK) --build-tests

run: build ## build, then start the quickstart: three nodes, two upstreams, a status line a second
	@ops/quickstart --binary $(BINARY) $(QUICKSTART)

run-petstore: build ## build, then serve examples/petstore: a document made for AWS API Gateway, with a backend
	@ops/quickstart --example petstore --binary $(BINARY) $(QUICKSTART)

run-dynamodb: build ## build, then serve examples/dynamodb: a CRUD API on DynamoDB without a function, against moto
	@ops/setup moto
	@ops/quickstart --example dynamodb --binary $(BINARY) $(QUICKSTART)

run-product-page: build ## build, then serve examples/product-page: one route that merges four backends
	@ops/quickstart --example product-page --binary $(BINARY) $(QUICKSTART)

run-serverless: build ## build, then serve examples/node-hello and examples/flask from their SAM templates
	@ops/setup serverless
	@ops/run-serverless $(BINARY) $(PORT)

test: ## everything that must pass: lint, the site, unit tests, integration tests, AWS cases, budgets
	@$(RUN_STEPS) 'make test' $(TEST_STAGES)

test-full: ## make test with storms and longer runs, then the simulations, the packages and a short run of each fuzzer
	@TIDEGATE_FULL=1 FUZZ_SECONDS=$(FUZZ_SECONDS_IN_TEST) $(RUN_STEPS) 'make test-full' $(TEST_STAGES) test-simulation 'test-packages | fuzz'

# A pattern that starts with `test_` names Python tests, so the Swift tests are not built.
check: setup ## the inner loop: an incremental debug build and the Swift and Python tests that match: make check T=Freshness
	@$(if $(value T),,echo 'make check: name the tests to run, for example: make check T=Freshness' >&2; exit 2)
	$(BUILD_DEBUG) $(if $(filter test_%,$(value T)),--product tidegate,--build-tests)
	@swift=3; $(if $(filter test_%,$(value T)),,$(SWIFT_TESTS) --build $(DEBUG) '$(value T)'; swift=$$?;) \
		$(PYTHON_TESTS) --binary $(DEBUG)/tidegate '$(value T)'; python=$$?; \
		$(call VERDICT,check)

test-changed: export CHANGED_BASE := $(value BASE)
test-changed: setup ## run the tests for the folders that differ from a commit: make test-changed BASE=main
	@pattern=$$($(PYTHON) -B Tests/Runners/changed.py "$$CHANGED_BASE"); code=$$?; \
		if [ $$code = 3 ]; then exit 0; elif [ $$code != 0 ]; then exit $$code; fi; \
		case $$pattern in . | *Tests*) target=build-tests ;; *) target=build-tools ;; esac; \
		$(MAKE) --no-print-directory $$target || exit 1; \
		swift=3; if [ $$target = build-tests ]; then $(SWIFT_TESTS) "$$pattern"; swift=$$?; fi; \
		$(PYTHON_TESTS) --binary $(BINARY) "$$pattern"; python=$$?; \
		$(call VERDICT,test-changed)

lint: ## check the format of Swift, and lint new Python and shell files (make test-unit holds the tidy rules)
	@ops/setup lint
	@$(PYTHON) -B tools/lint
	@$(SWIFT) format lint --strict --parallel --recursive Package.swift Sources Tests || { echo "lint: make format fixes most of these"; exit 1; }

format: ## format the Swift sources
	$(SWIFT) format --in-place --parallel --recursive Package.swift Sources Tests

test-unit: setup build-tests ## the unit and tidy tests, and the fuzzers' corpora
	@$(SWIFT_TESTS) --slowest 5

test-python: setup build-tools ## the integration tests and the recorded AWS cases together
	@$(PYTHON_TESTS) --binary $(BINARY) --slowest 5

test-python-shared test-python-alone: test-python-%: setup build-tools
	@$(PYTHON_TESTS) --binary $(BINARY) --phase $* --slowest 5

test-races: setup build-tools ## the Python tests with threads paused at random, to find races: make test-races T=test_dns
	clang -O2 -shared -fPIC -o var/jitter.so Tests/Integration/support/jitter.c
	@LD_PRELOAD=$(CURDIR)/var/jitter.so $(PYTHON_TESTS) --binary $(BINARY) --phase shared --results races '$(value T)'

test-integration: setup build ## drive the quick build over real sockets
	@$(PYTHON_TESTS) --binary $(BINARY) --suite integration

test-parity: setup build-tools ## drive recorded AWS cases through the quick build, where they are at hand (Tests/Parity)
	@$(PYTHON_TESTS) --binary $(BINARY) --suite parity

test-vectors: build-tools ## run any folder of recorded AWS cases, with a count for each file: make test-vectors VECTORS=FOLDER
	@TIDEGATE_BIN=$(CURDIR)/$(BINARY) $(PYTHON) -B Tests/Runners/python_program.py Tests/Parity/run.py "$(VECTORS)"

corpus: setup build ## the shares of real documents and templates that `tidegate import` reads: make corpus CORPUS=FOLDER
	@TIDEGATE_BIN=$(CURDIR)/$(BINARY) $(PYTHON) -B Tests/Corpus/shares.py "$(CORPUS)"

test-simulation: setup-run ## check that simulations are deterministic, and run their scenarios on real processes
	@$(BUILD_QUICK) --product simulate
	@mkdir -p var; for run in 1 2; do \
		for seed in 1 2 3 4 5; do .build/release/simulate life --seed $$seed --steps 120; done > var/simulation-$$run || exit 1; done
	@cmp var/simulation-1 var/simulation-2 && echo "simulation: five seeds gave the same output in two processes"
	@.build/release/simulate real scenarios

test-packages: setup build-optimized package $(RELEASE_DEB) ## run the packages under systemd, in container engines and from pip (as root)
	@ops/setup test-packages
	@$(RUN_STEPS) 'make test-packages' 'test-installs | test-systemd'

test-pods: setup $(if $(POD_BINARY),,build) ## run the chart under a real kubelet (as root); POD_BINARY names another binary for the image
	@ops/setup test-pods
	@TIDEGATE_PODS=1 $(PYTHON_TESTS) --binary $(or $(POD_BINARY),$(BINARY)) --processes 1 --timeout 3600 '^test_pods\.'

# These two use the packages that are in dist/.
test-installs:
	@$(PACKAGE_TESTS) --results installs '^test_(packages|distributions|container_images)\.'

test-systemd:
	@$(PACKAGE_TESTS) --results systemd '^test_systemd\.'

# Git must not find this repository from there, or the package would get a pre-release version.
$(RELEASE)-deb/tidegate.deb:
	mkdir -p $(@D) && git archive $(RELEASE_COMMIT) | tar -x -C $(@D)
	GIT_CEILING_DIRECTORIES=$(CURDIR)/var $(MAKE) -C $(@D) package PACKAGES=deb DEBIAN=12 TIDEGATE_COMMIT=$(RELEASE_COMMIT)
	cp $(@D)/dist/tidegate_*.deb $@

$(RELEASE)/.build/release/tidegate:
	mkdir -p $(RELEASE) && git archive $(RELEASE_COMMIT) | tar -x -C $(RELEASE)
	$(SWIFT) build -c release --product tidegate --package-path $(RELEASE)

test-upgrade: setup build $(RELEASE)/.build/release/tidegate ## build the last release, and upgrade three loaded nodes from it
	TIDEGATE_RELEASE_BIN=$(CURDIR)/$(RELEASE)/.build/release/tidegate $(PYTHON_TESTS) --binary $(BINARY) \
		'^test_binary_upgrade\.|^test_function_catalog\.Cluster'

test-kills: build ## kill a node fifty times while it stores: nothing that is found afterwards may be mixed or cut short (ten minutes)
	TIDEGATE_FULL=1 $(PYTHON_TESTS) --binary $(BINARY) test_cache_disk.Kills

test-asan: setup ## unit and integration tests under AddressSanitizer and LeakSanitizer; T selects others
	$(BUILD_SANITIZED) --scratch-path .build-asan --sanitize=address
	@$(SANITIZED_TESTS) .build-asan/release '$(value T)'

test-tsan: setup ## the same under ThreadSanitizer
	$(BUILD_SANITIZED) --scratch-path .build-tsan --sanitize=thread
	@$(SANITIZED_TESTS) .build-tsan/release '$(value T)'

# libFuzzer writes what it learns to var/fuzz/<name> and starts from there and from Tests/Fuzz/Corpus/<name>. An input that fails
# becomes var/fuzz/<name>-crash-*: put it into the corpus together with the fix. Swift's own backtracer and libFuzzer wait for each other.
fuzz: setup-run ## fuzz each parser for FUZZ_SECONDS (default 300)
	@for name in $(FUZZERS); do \
		$(BUILD_FUZZER) --product fuzz-$$name || exit 1; \
		mkdir -p var/fuzz/$$name; \
		echo "fuzz: $$name for $(FUZZ_SECONDS) s"; \
		SWIFT_BACKTRACE=enable=no .build-fuzz/release/fuzz-$$name -max_total_time=$(FUZZ_SECONDS) -timeout=10 -rss_limit_mb=2048 \
			-print_final_stats=1 -verbosity=0 -artifact_prefix=var/fuzz/$$name- var/fuzz/$$name Tests/Fuzz/Corpus/$$name || exit 1; \
	done

simulate: setup-run ## one simulated run of a cluster: make simulate SEED=7 NODES=12 STEPS=200
	@$(BUILD_QUICK) --product simulate
	@.build/release/simulate life $(if $(SEED),--seed $(SEED)) $(if $(NODES),--nodes $(NODES)) $(if $(STEPS),--steps $(STEPS))

simulate-many: setup-run ## simulate SEEDS (default 1000) random runs, until one fails
	@$(BUILD_QUICK) --product simulate
	@.build/release/simulate many --count $(SEEDS)

simulate-records: setup-run ## simulate the Raft record store under faults for SEEDS seeds: make simulate-records SEED=7 SEEDS=1
	@$(BUILD_OPTIMIZED) --product simulate-records
	@$(OPTIMIZED)/simulate-records $(or $(SEED),1) $(SEEDS)

bench-gossip: setup-run ## the figures of gossip, simulated and on real processes (about twenty minutes; see bench/README.md)
	@$(BUILD_OPTIMIZED) --product simulate
	@$(OPTIMIZED)/simulate consume
	@$(OPTIMIZED)/simulate real limits
	@$(OPTIMIZED)/simulate real deaths
	@$(OPTIMIZED)/simulate real limits --kill
	@$(OPTIMIZED)/simulate figures

chaos: build ## inject failures into real clusters, with and without cache load: make chaos CHAOS="--seed 7 --rounds 50"
	@ops/setup bench
	@ops/chaos --binary $(BINARY) $(CHAOS)
	@ops/chaos cache --nodes 3 --disk 256MiB --binary $(BINARY) $(CHAOS)

soak: setup build ## repeat every kind of operation for an hour, and report what grows: make soak MINUTES=240
	@$(PYTHON) -B Tests/Runners/python_program.py Tests/Integration/soak/soak.py --binary $(BINARY) --minutes $(MINUTES) $(SOAK)

bench: build-optimized ## measure beside nginx, HAProxy, Envoy and Caddy (twenty minutes for the proxy alone; see bench/README.md)
	@ops/setup bench
	bench/run --tidegate $(OPTIMIZED)/tidegate $(BENCH)

test-budgets: setup build-tests ## check that the steps of a request take no more allocations and instructions than they may
	@.build/release/measure --budgets

bench-changes: build-optimized ## the CPU of one change with 1,000 APIs against 10, and the time of a restart (a few minutes; see bench/README.md)
	bench/changes.py --binary $(OPTIMIZED)/tidegate $(BENCH)

bench-kubernetes: build-optimized ## a new route's delay beside Traefik, memory, and failures during changes (needs root; see bench/README.md)
	@ops/setup test
	/usr/bin/python3 bench/kubernetes.py --binary $(OPTIMIZED)/tidegate $(BENCH)

bench-steps: setup-run ## what the steps of a request to an OpenAPI definition cost, without sockets
	@$(BUILD_OPTIMIZED) --product measure
	@$(OPTIMIZED)/measure

bench-throttle: build-optimized ## measure limits, quotas and overload on real clusters (some eight minutes; see bench/README.md)
	@ops/setup bench
	bench/run limits spread overload quota --tidegate $(OPTIMIZED)/tidegate $(BENCH)

bench-cache: build-optimized ## measure the cache beside nginx, HAProxy and Varnish, and over nodes (a quarter of an hour; see bench/README.md)
	@ops/setup bench
	@$(BUILD_OPTIMIZED) --product simulate
	@$(OPTIMIZED)/simulate placement
	bench/run hit1k hit64k peerhit collapse purge diskhit restart killratio --tidegate $(OPTIMIZED)/tidegate $(BENCH)

docs: setup build-tests build ## regenerate docs/reference from the code
	TIDEGATE_WRITE_REFERENCE=1 $(SWIFT_TESTS) ReferenceTests
	TIDEGATE_WRITE_REFERENCE=1 $(PYTHON_TESTS) --binary $(BINARY) test_monitoring.Monitoring.test_the_reference_has_every_metric
	TIDEGATE_WRITE_REFERENCE=1 $(PYTHON_TESTS) --binary $(BINARY) test_the_reference_has_every_operation

site: ## build the manual's site into var/site/html; a broken link fails the build
	@ops/setup site
	@NO_MKDOCS_2_WARNING=1 var/site/venv/bin/python3 -B -m mkdocs build --strict
	@echo "site: to read it, run: python3 -m http.server --bind 127.0.0.1 --directory var/site/html"

clean: ## remove what was built (var/, which holds data, stays)
	rm -rf .build .build-optimized .build-debug .build-asan .build-tsan .build-fuzz
	find Tests bench ops -name __pycache__ -type d -exec rm -rf {} +
