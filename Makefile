# Rhapsody. `make demo` shows it, `make test` proves it; the rest is for people who work on it.
# `make help` lists the everyday targets, and docs/internals/testing.md the suites and their variables.

export CARGO ?= cargo
PREFIX  ?= /usr
DESTDIR ?=
SEEDS   ?= 50000
SECONDS_EACH ?= 60

# BIN serves demo, tests and yardsticks; RELEASE is what is installed and measured.
BIN     := target/debug
RELEASE := target/release
# The directory of recorded answers of pcs, crmsh and Pacemaker, which is not part of the tree.
SHARED  ?= $(RHAPSODY_RECORDED)
PROGRAM_NAMES := rhapsody rhapsody-pcsd rhapsody-core rhapsody-agent

.DEFAULT_GOAL := help
.PHONY: help build programs demo quick test format lint lint-scripts test-unit test-live setup bench conformance differential recipes daemons witness clients engines soak fuzz completions rest reference man docs install install-files deb clean

help:
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@echo "docs/internals/testing.md and building.md have the other targets."

build: ## release programs in target/release
	$(CARGO) build --release --workspace $(PROGRAM_NAMES:%=--bin %)

programs:
	tests/cargo build -q --bins --test live

demo: ## boots three nodes on this machine, finds and fixes a broken spare, and cuts the power
	@CARGO='$(CARGO)' tests/setup/toolchain
	@echo "Building takes two to four minutes the first time, the demo itself half a minute."
	@# Only root with namespaces installs the lab's tools. Without them, the nodes are plain processes.
	@if unshare --net true 2> /dev/null; then tests/setup/packages --demo; fi
	CARGO_INCREMENTAL=0 $(CARGO) build --config tests/unoptimised.toml --workspace $(PROGRAM_NAMES:%=--bin %)
	@tests/demo $(BIN)

.PHONY: test-demo test-setup
test-demo: programs
	@tests/demo-output $(BIN)

setup:
	@CARGO='$(CARGO)' tests/setup/toolchain
	@tests/setup/packages

test-setup:
	@tests/setup/test
	@tests/conformance-test

quick: ## format, lints and unit tests of the changed crates and their dependents (BASE=REV)
	@tests/quick

test: ## format, lints, unit tests, simulation and a few live clusters, for any user
	@CARGO='$(CARGO)' tests/setup/toolchain
	@tests/setup/packages --basic
	@tests/run --basic $(MAKE) --no-print-directory --keep-going --jobs=4 test-build format lint-scripts test-setup test-twin \
	  test-libraries test-programs test-few-seeds test-namespaces

.PHONY: test-system
test-system: setup ## the tests that need root, Pacemaker, nginx or Chromium, which it installs, and all seeds
	@tests/run --system $(MAKE) --no-print-directory --keep-going --jobs=2 test-simulated test-browser

.PHONY: test-long test-packages public-items dist
test-long: ## every other suite, as root; it takes hours (SUITES='twin machines')
	@MAKE='$(MAKE)' tests/long $(SUITES)

test-packages: $(if $(PACKAGES),,dist)
	@tests/packages/run $(or $(PACKAGES),target/dist) $(ONLY)

public-items:
	@tests/released/public-items

# Optimising the tool would take far longer than all its runs.
.PHONY: deny
deny: export PATH := $(PATH):$(CURDIR)/target/tools/bin
deny:
	@command -v cargo-deny > /dev/null || $(CARGO) install --debug --locked --root target/tools --config profile.dev.debug=false cargo-deny@0.19.0
	$(CARGO) deny --locked check licenses sources

format:
	$(CARGO) fmt --all --check

lint-scripts:
	@tests/lint-scripts

lint: format lint-scripts
	$(CARGO) clippy -q --workspace --all-targets -- -D warnings

ALL_TESTS = tests/cargo test -q --no-fail-fast
SIMULATED := random:: scenarios::

.PHONY: test-build test-libraries test-programs test-few-seeds test-namespaces test-simulated test-in-real-time
test-build:
	$(ALL_TESTS) --no-run

# Most of these tests wait for something, so the two halves run at the same time.
# Only the names of documentation tests contain ".rs". With --doc, cargo would build every library a second time.
test-libraries: test-build
	$(ALL_TESTS) --lib --bins --examples -- $(SIMULATED:%=--skip %)
	$(ALL_TESTS) -- .rs

test-programs: test-build
	$(ALL_TESTS) --test '*' -- $(SIMULATED:%=--skip %)

# The demo is a fenced failover. The tests in test-programs have one in a lab of plain processes.
test-namespaces: test-build
	@if tests/setup/packages --check --demo; then tests/demo-output $(BIN) without-agents; \
	  else echo "the lab in namespaces, which needs root outside a container" >> "$${RHAPSODY_SKIPPED:-/dev/null}"; fi

# The simulation has its own clock, so it can take the processor time that the other tests leave.
# It allocates so much that larger caches in malloc save a tenth of its time.
SIMULATE = nice -n 19 env GLIBC_TUNABLES=glibc.malloc.tcache_count=4096:glibc.malloc.trim_threshold=1000000000 \
  $(ALL_TESTS) --tests -- $(SIMULATED)

test-few-seeds: test-build
	$(SIMULATE)

test-simulated: test-build
	RHAPSODY_ALL_SEEDS=1 $(SIMULATE)

# Labs run one for each core. With two, they stall each other long enough to fail the tests of `lab probe`.
test-in-real-time: test-build
	@$(ALL_TESTS) --tests -- --ignored $$(tests/system-tests names)

test-unit:
	$(CARGO) test -q --workspace --exclude rhapsody-tests

test-live: programs
	tests/cargo test -q --test live -- --include-ignored plain_lab:: $$(tests/system-tests names)

.PHONY: test-browser test-console screenshots
# With the programs of test-build, which `programs` would build again.
test-browser: test-in-real-time
	@tests/console/run test $(BIN)

test-console: programs
	@tests/console/run test $(BIN)

screenshots: programs
	@tests/console/run screenshots $(BIN) target/screenshots

# Measures the programs of `make dist`, or those in PROGRAMS=DIR. The harness needs no link-time optimisation.
bench:
	CARGO_PROFILE_RELEASE_LTO=off $(CARGO) build --release --target-dir target/bench -p rhapsody-tests --bin bench
	@programs=$(or $(PROGRAMS),$$(packaging/portable-build)) && tests/bench target/bench/release/bench "$$programs" '$(SHARED)'

conformance: programs
	@tests/conformance $(BIN) '$(SHARED)'

.PHONY: surface
surface: programs
	@tests/surface/run $(BIN) '$(ONLY)'

differential:
	@tests/setup/packages --only pacemaker-cli-utils
	@tests/setup/pacemaker-3 target/pacemaker-3
	$(CARGO) run -q -p rhapsody-differential -- --judge target/pacemaker-3/crm_simulate --judge crm_simulate \
	  $(if $(CASES),--cases $(CASES)) $(if $(SEED),--seed $(SEED)) $(if $(SHOW),--show) $(if $(SHRINK),--shrink)

.PHONY: twin test-twin
twin: SEEDS = 1-30
twin: programs
	@tests/setup/packages --only python3 iproute2 nftables util-linux e2fsprogs pacemaker pacemaker-cli-utils corosync corosync-qdevice corosync-qnetd sbd fence-agents $(if $(filter installed,$(FAMILY)),pcs systemd dbus)
	@python3 -m tests.twin $(SEEDS) --programs $(BIN) $(FAMILY:%=--family %) $(LABS:%=--labs %)

# With the programs of `make dist`, or those in PROGRAMS=DIR.
.PHONY: endurance
endurance:
	@tests/setup/packages --only python3 python3-venv iproute2 nftables util-linux procps systemd dbus curl resource-agents resource-agents-paf \
	  postgresql-15 mariadb-server redis-server $(if $(filter pacemaker,$(ENGINE)),pacemaker corosync)
	@programs=$(or $(PROGRAMS),$$(packaging/portable-build)) && python3 -m tests.twin.endurance --programs "$$programs" \
	  $(SEED:%=--seed %) $(MINUTES:%=--minutes %) $(FIRST:%=--first %) $(ENGINE:%=--engine %) $(KEEP_GOING:%=--keep-going) $(if $(ONLY),--only $(ONLY))

test-twin:
	@if command -v python3 > /dev/null; then python3 -m unittest -q tests.twin.test_twin tests.twin.endurance.test_endurance; \
	  else echo "python3 is not installed" >> "$${RHAPSODY_SKIPPED:-/dev/stderr}"; fi

recipes: programs
	@tests/recipes/run $(BIN) $(ONLY)

.PHONY: rolling
rolling: programs
	@tests/rolling/run $(BIN) $(ONLY)

.PHONY: verdicts
verdicts: programs
	@tests/verdicts/run $(BIN) $(ONLY)

.PHONY: machines
machines: $(if $(PROGRAMS),,build)
	@tests/setup/packages --only mmdebstrap python3-pyghmi iproute2 util-linux e2fsprogs xz-utils dpkg-dev
	@/usr/bin/python3 -m tests.machines --programs $(or $(PROGRAMS),$(RELEASE)) $(ACCEL:%=--accel %) \
	  $(SLOWDOWN:%=--slowdown %) $(HOLD:%=--hold) $(ONLY)

clients: programs
	@tests/clients/run $(BIN) $(ONLY)

engines: setup programs
	@tests/engines "$$($(CARGO) test -p rhapsody-tests --test live --no-run 2>&1 | sed -n 's/.*Executable.*(\(.*\))/\1/p')" $(SUITE)

.PHONY: api-fuzz api-example role openapi
api-fuzz: programs
	@tests/api/fuzz $(BIN)

api-example: programs
	@tests/api/example $(BIN)

role: programs
	@tests/api/role $(BIN)

openapi: reference

daemons: programs
	@tests/daemons $(BIN) $(ONLY)

.PHONY: watchdog
watchdog: programs
	RHAPSODY_REQUIRE_ALL=1 tests/cargo test -q --test live watchdog:: -- --ignored

.PHONY: recovery
recovery: setup programs
	RHAPSODY_REQUIRE_ALL=1 tests/cargo test -q --test live -- --ignored an_old_cluster service_events:: fence_test:: guards:: permits:: readiness:: secrets::

.PHONY: damaged
damaged: setup programs
	RHAPSODY_REQUIRE_ALL=1 tests/cargo test -q --test live -- --ignored damaged_files::

.PHONY: installed
installed: setup programs
	RHAPSODY_REQUIRE_ALL=1 tests/cargo test -q --test live package:: -- --ignored

.PHONY: services
services: setup programs
	@tests/setup/packages --only keepalived nginx python3
	RHAPSODY_REQUIRE_ALL=1 tests/cargo test -q --test live -- --ignored services:: keepalived::

witness: programs
	@tests/witness $(BIN) $(ONLY)

# rustdoc cannot read the simulation in a release build, because it always sets debug_assertions.
soak:
	RHAPSODY_SEEDS=$(SEEDS) $(FIRST:%=RHAPSODY_FIRST_SEED=%) $(CARGO) test --release -p rhapsody-sim --tests -- --nocapture

# Planted bugs exist only in debug builds.
.PHONY: exhaustive
exhaustive:
	RHAPSODY_DEPTH=$(or $(DEPTH),7) $(CARGO) test --release -p rhapsody-node --lib -- --nocapture --include-ignored exhaustive::
	$(CARGO) test -p rhapsody-node --lib -- --nocapture --ignored exhaustive::a_planted_bug

fuzz:
	RHAPSODY_FUZZ_SECONDS=$(SECONDS_EACH) $(CARGO) test --release --no-fail-fast -p rhapsody-xml -p rhapsody-cib -p rhapsody-conf -p rhapsody-witness --test main -- --nocapture fuzz::
	RHAPSODY_FUZZ_SECONDS=$(SECONDS_EACH) $(CARGO) test --release -p rhapsody-scheduler --test main -- --nocapture fuzz:: generated::

completions: reference

rest: reference

reference: ## regenerates docs/reference, docs/openapi.json and the tables of docs/rest.md from the code
	UPDATE=1 tests/cargo test -q --lib --bins -- _is_current _are_current page_matches_the_

man: programs
	target/debug/rhapsody man --install target/man

docs:
	@tests/book

install: install-files ## DESTDIR= PREFIX=/usr; as root also accounts and units (builds only what is missing)
	@[ -n "$(DESTDIR)" ] || [ "$$(id -u)" != 0 ] || packaging/settle $(PREFIX)

$(RELEASE)/rhapsody:
	$(MAKE) build

install-files: $(RELEASE)/rhapsody
	packaging/install $(RELEASE) "$(DESTDIR)" $(PREFIX)

deb: build
	packaging/deb $(RELEASE) target/deb

dist: ## Debian packages, RPMs and a tarball for glibc 2.28, with checksums, in target/dist
	packaging/dist target/dist

clean:
	$(CARGO) clean
