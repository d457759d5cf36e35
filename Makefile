# Rhapsody. `make demo` shows it, `make test` proves it; the rest is for people who work on it.

CARGO   ?= cargo
PREFIX  ?= /usr
DESTDIR ?=
SEEDS   ?= 50000
SECONDS_EACH ?= 60

# BIN serves demo, tests and yardsticks; RELEASE is what is installed and measured.
BIN     := target/debug
RELEASE := target/release
SHARED  := ../shared

.DEFAULT_GOAL := help
.PHONY: help build programs demo quick test test-all format lint lint-scripts test-unit test-live setup bench conformance differential recipes daemons witness clients engines soak fuzz completions rest reference man docs install install-files deb clean

help: ## this list
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## release programs in target/release
	$(CARGO) build --release --workspace --bins

programs:
	$(CARGO) build -q --workspace --bins

demo: ## boots three nodes on this machine, crashes one, shows the failover
	@echo "Building takes three to five minutes the first time, the demo itself half a minute."
	@tests/setup/packages --demo
	CARGO_INCREMENTAL=0 $(CARGO) build --config tests/unoptimised.toml --workspace --exclude rhapsody-tests --bins
	@tests/demo $(BIN)

setup: ## what the tests need from the distribution (asks apt-get where it may)
	@tests/setup/packages

quick: ## format, lints and unit tests of the crates that you changed (BASE=REV)
	@tests/quick

test: setup ## everything: format, lints, unit tests, simulation, live clusters
	@tests/run $(MAKE) --no-print-directory format lint-scripts test-twin test-all test-browser

format:
	$(CARGO) fmt --all --check

lint-scripts:
	@tests/lint-scripts

lint: format lint-scripts
	$(CARGO) clippy -q --workspace --all-targets -- -D warnings

# One build for all of them: other selections of packages would build many crates again.
test-all:
	CLIPPY_ARGS=-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__ RUSTC_WORKSPACE_WRAPPER=$(CURDIR)/tests/rustc $(CARGO) test -q --workspace --no-fail-fast

test-unit: ## unit tests, cli sessions, three thousand simulated worlds and the bugs they must notice
	$(CARGO) test -q --workspace --exclude rhapsody-tests

test-live: programs ## real processes in namespaces
	$(CARGO) test -q -p rhapsody-tests

.PHONY: test-browser test-console screenshots
# With the programs of test-all, which `programs` would build again.
test-browser: test-all
	@tests/console/run test $(BIN)

test-console: programs ## the web console in Chromium, with axe-core (root; ENGINE=pacemaker)
	@tests/console/run test $(BIN)

screenshots: programs ## the web console in light, dark and narrow, to target/screenshots (root)
	@tests/console/run screenshots $(BIN) target/screenshots

bench: build ## ours beside the peers where they are installed, as ratios (RUNS=5 ONLY=files|input|scheduler|check|ours|peer|api|console|machines|reboots|engines|split|watchdog|recovery|detection|pauses|start; OLDER=PROGRAM SIZES=16x300)
	@tests/bench $(RELEASE) $(SHARED)

conformance: programs ## scores by every yardstick that is beside this tree (ONLY='scheduler pcs tools crm live promises')
	@tests/conformance $(BIN) $(SHARED)

.PHONY: surface
surface: programs ## each command and option in the installed manuals of pcs, crmsh and the tools, on both stacks (root; ONLY='^crm ')
	@tests/surface/run $(BIN) '$(ONLY)'

differential: ## the scheduler against Pacemaker 2.1 and 3.0 on generated clusters (CASES=300 SEED=1 SHOW=1 SHRINK=1)
	@tests/setup/packages --only pacemaker-cli-utils
	@tests/setup/pacemaker-3 target/pacemaker-3
	$(CARGO) run -q -p rhapsody-differential -- --judge target/pacemaker-3/crm_simulate --judge crm_simulate \
	  $(if $(CASES),--cases $(CASES)) $(if $(SEED),--seed $(SEED)) $(if $(SHOW),--show) $(if $(SHRINK),--shrink)

.PHONY: twin test-twin
twin: SEEDS = 1-30
twin: programs ## seeded faults on Pacemaker and on ours, compared by outcome (root; SEEDS=1-30 FAMILY=general LABS=4)
	@tests/setup/packages --only python3 iproute2 nftables util-linux e2fsprogs pacemaker pacemaker-cli-utils corosync corosync-qdevice corosync-qnetd sbd fence-agents
	@python3 -m tests.twin $(SEEDS) --programs $(BIN) $(FAMILY:%=--family %) $(LABS:%=--labs %)

test-twin:
	@python3 -m unittest -q tests.twin.test_twin

recipes: programs ## docs/recipes.md in labs, with a switchover, a power cut and a failed address each (root; ONLY='paf redis')
	@tests/recipes/run $(BIN) $(ONLY)

.PHONY: machines
machines: $(if $(PROGRAMS),,build) ## docs/storage.md and the watchdog drivers in QEMU guests (root; ONLY='drbd itco' PROGRAMS=DIR ACCEL=kvm)
	@tests/setup/packages --only mmdebstrap python3-pyghmi iproute2 util-linux e2fsprogs xz-utils dpkg-dev
	@/usr/bin/python3 -m tests.machines --programs $(or $(PROGRAMS),$(RELEASE)) $(ACCEL:%=--accel %) \
	  $(SLOWDOWN:%=--slowdown %) $(HOLD:%=--hold) $(ONLY)

clients: programs ## Debian's pcs, crmsh and exporter, and Ansible, against a lab; installs them (root; ONLY='pcs ansible')
	@tests/clients/run $(BIN) $(ONLY)

engines: setup programs ## engine switches under load and interrupted, and booth (root; SUITE=trixie: on Pacemaker 3)
	@tests/engines "$$($(CARGO) test -p rhapsody-tests --test live --no-run 2>&1 | sed -n 's/.*Executable.*(\(.*\))/\1/p')" $(SUITE)

.PHONY: api-fuzz api-example openapi
api-fuzz: programs ## schemathesis over the OpenAPI document, against a lab (root; EXAMPLES=20 SEED=1)
	@tests/api/fuzz $(BIN)

api-example: programs ## generates the Python client and runs examples/python in a lab (root)
	@tests/api/example $(BIN)

openapi: ## regenerates docs/openapi.json from the routes and types
	UPDATE=1 $(CARGO) test -q -p rhapsody-pcsd --bins openapi

daemons: programs ## Debian's qdevice, qnetd, pacemaker-remote and sbd under our commands (root; ONLY='qdevice remote sbd')
	@tests/daemons $(BIN) $(ONLY)

.PHONY: watchdog
watchdog: programs ## fencing by watchdogs and shared disks, in labs (root)
	RHAPSODY_REQUIRE_ALL=1 $(CARGO) test -q -p rhapsody-tests --test live watchdog:: -- --ignored

.PHONY: recovery
recovery: setup programs ## the longer live tests of failure detection, `stonith test`, and a witness with watchdogs (root)
	RHAPSODY_REQUIRE_ALL=1 $(CARGO) test -q -p rhapsody-tests --test live -- --ignored service_events:: fence_test::

witness: programs ## the witness in a lab: changes of the device, stale nodes, Debian's server and client (root; ONLY=own)
	@tests/witness $(BIN) $(ONLY)

soak: ## many simulated worlds (SEEDS=50000)
	RHAPSODY_SEEDS=$(SEEDS) $(CARGO) test --release -p rhapsody-sim -- --nocapture

fuzz: ## parsers and the scheduler under random input for a while (SECONDS_EACH=60)
	RHAPSODY_FUZZ_SECONDS=$(SECONDS_EACH) $(CARGO) test --release -p rhapsody-xml -p rhapsody-cib -p rhapsody-conf -p rhapsody-witness --test main -- --nocapture fuzz::
	RHAPSODY_FUZZ_SECONDS=$(SECONDS_EACH) $(CARGO) test --release -p rhapsody-scheduler --test main -- --nocapture fuzz:: generated::

completions: ## writes completions/ anew from the commands
	$(CARGO) build -q -p rhapsody-cli
	for s in bash zsh fish; do target/debug/rhapsody completion $$s > completions/rhapsody.$$s || exit 1; done

rest: ## writes the tables of docs/rest.md anew from the commands
	UPDATE=1 $(CARGO) test -q -p rhapsody-rest documentation

reference: openapi ## regenerates docs/reference and the tables of docs/rest.md from the code
	UPDATE=1 $(CARGO) test -q -p rhapsody-options -p rhapsody-text -p rhapsody-rest -p rhapsody-engine --lib
	UPDATE=1 $(CARGO) test -q -p rhapsody-ops --lib shipped_schema
	UPDATE=1 $(CARGO) test -q -p rhapsody-cli --bin rhapsody help::reference

man: ## writes the manual pages to target/man
	$(CARGO) build -q -p rhapsody-cli
	target/debug/rhapsody man --install target/man

docs: ## renders the manual to target/book with mdBook, and checks its links
	@tests/book

install: install-files ## DESTDIR= PREFIX=/usr; as root also accounts and units (builds only what is missing)
	@[ -n "$(DESTDIR)" ] || [ "$$(id -u)" != 0 ] || packaging/settle $(PREFIX)

$(RELEASE)/rhapsody:
	$(MAKE) build

install-files: $(RELEASE)/rhapsody
	packaging/install $(RELEASE) "$(DESTDIR)" $(PREFIX)

deb: build ## Debian packages in target/deb (apt install ./target/deb/*.deb)
	packaging/deb $(RELEASE) target/deb

clean: ## removes target/
	$(CARGO) clean
