# Rhapsody. `make demo` shows it, `make test` proves it; the rest is for people who work on it.
# `make help` lists the targets, and docs/internals/testing.md the suites and their variables.

export CARGO ?= cargo
PREFIX  ?= /usr
DESTDIR ?=
RELEASE := target/release
# The excluded crate would give the programs the features that only tests need.
BINS    := --workspace --exclude rhapsody-workspace-hack $(addprefix --bin ,rhapsody rhapsody-pcsd rhapsody-core rhapsody-agent)

.PHONY: help build programs demo setup quick lint test test-system test-long reference docs man screenshots bench \
  soak conformance deny install deb dist clean

help: ## this list
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' Makefile

demo: ## boots three nodes on this machine, finds and fixes a broken spare, and cuts the power
	@tests/setup/toolchain
	@echo "The first build takes most of the time; README.md has the figures."
	@# Only root with namespaces installs the lab's tools. Without them, the nodes are plain processes.
	@if unshare --net true 2> /dev/null; then tests/setup/packages --demo; fi
	. packaging/build/huge-pages.sh && CARGO_INCREMENTAL=0 $(CARGO) build --config tests/suites/demo/profile.toml $(BINS)
	@tests/suites/demo/demo target/debug

build: ## optimised programs in target/release
	. packaging/build/huge-pages.sh && $(CARGO) build --release $(BINS)

# With a test among the targets, the dependencies get the same features as in `make test`.
programs: ## debug programs in target/debug
	tests/tools/cargo-with-clippy build -q --bins --test live

quick: ## format, lints and tests of the changed crates and their dependents (BASE=REV)
	@tests/tools/test-changed-crates

lint: ## format, clippy, shellcheck, ruff and mypy
	$(CARGO) fmt --all --check
	@tests/tools/lint-scripts && tests/tools/fail-on-warnings

test: ## unit tests, simulation and a few live clusters, for any user
	@tests/setup/toolchain && tests/setup/packages --basic && tests/tools/test

setup: ## installs what test-system needs: Pacemaker, nginx, Chromium and nextest
	@tests/setup/toolchain && tests/setup/packages && tests/setup/nextest

test-system: setup ## the tests that need root or those packages, and most seeds
	@exec tests/tools/run-tier $@ system

test-long: setup ## all other tests, as root; it takes hours (LIST=1, ONLY='rolling::', AGAIN=1, PART=2/6)
	@exec tests/tools/run-tier $@ long

soak: ## searches the simulation with fresh seeds (MINUTES=60)
	@exec tests/tools/search-simulation soak

conformance: programs ## compares with the peers' recorded answers in RHAPSODY_RECORDED=DIR
	@exec tests/suites/conformance/run scores

deny: ## checks the licences, sources and advisories of the dependencies
	@exec tests/suites/deny/run dependencies

reference: ## regenerates docs/reference, docs/openapi.json and completions/ from the code
	UPDATE=1 tests/tools/cargo-with-clippy test -q --lib --bins -- _is_current _are_current page_matches_the_

docs: ## renders the manual to target/book
	@tests/suites/docs/run book

man: programs ## manual pages in target/man
	target/debug/rhapsody man --install target/man

screenshots: programs ## the console's views in target/screenshots
	@tests/suites/console/browse screenshots target/debug target/screenshots

bench: ## measures the programs of `make dist`, or those in PROGRAMS=DIR
	$(CARGO) build --release --target-dir target/bench -p rhapsody-tests --bin bench
	@programs=$(or $(PROGRAMS),$$(packaging/build/portable-build)) && \
	  tests/tools/bench target/bench/release/bench "$$programs" '$(or $(SHARED),$(RHAPSODY_RECORDED))'

install: ## DESTDIR= PREFIX=/usr COMMANDS=no; as root also accounts and units (builds only what is missing)
	@[ -e $(RELEASE)/rhapsody ] || $(MAKE) build
	packaging/build/install $(RELEASE) "$(DESTDIR)" $(PREFIX)
	@[ -n "$(DESTDIR)" ] || [ "$$(id -u)" != 0 ] || packaging/node/settle $(PREFIX)
	@[ "$(COMMANDS)" = no ] || packaging/build/commands/install-all "$(DESTDIR)" $(PREFIX)

deb: ## Debian packages for this machine's glibc, in target/deb
	. packaging/build/huge-pages.sh && $(CARGO) build --profile packages $(BINS)
	packaging/deb target/packages target/deb

dist: ## Debian packages, RPMs and a tarball for glibc 2.28, with checksums, in target/dist
	packaging/dist target/dist

clean: ## removes target
	$(CARGO) clean
