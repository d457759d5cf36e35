# The parts of `make test`. Most of them wait for something, so tests/tools/test runs four at a time.

CARGO ?= cargo
TESTS := tests/tools/cargo-with-clippy test -q --no-fail-fast
SIMULATED := random:: scenarios::
PARTS := build format lint-scripts scripts python libraries programs pcsd simulation namespaces

.PHONY: all $(PARTS)
all: $(PARTS)

build:
	$(TESTS) --no-run

# Cargo warns when it is told of a job server that it cannot reach.
format:
	MAKEFLAGS= $(CARGO) fmt --all --check

lint-scripts:
	@tests/tools/lint-scripts

scripts:
	@tests/setup/test
	@tests/suites/conformance/test

python:
	@if command -v python3 > /dev/null; then python3 -B -m unittest -q $$(find tests -name 'test_*.py'); \
	  else echo "python3 is not installed" >> "$$RHAPSODY_SKIPPED"; fi

# Only the names of documentation tests contain ".rs". With --doc, cargo would build every library a second time.
libraries: build
	$(TESTS) --lib --bins --examples -- $(SIMULATED:%=--skip %)
	$(TESTS) -- .rs

programs: build
	$(TESTS) --test '[!p]*' -- $(SIMULATED:%=--skip %)

# The tests of pcsd take as long as those of all other programs.
pcsd: libraries
	$(TESTS) --test 'p*' -- $(SIMULATED:%=--skip %)

# The simulation has its own clock, so it can take the processor time that the other tests leave.
simulation: build
	nice -n 19 $(TESTS) --tests -- $(SIMULATED)

# The demo is a fenced failover. The tests of `programs` have one in a lab of plain processes.
namespaces: build
	@if tests/setup/packages --check --demo; then tests/suites/demo/run without-agents; \
	  else echo "the lab in namespaces, which needs root outside a container" >> "$$RHAPSODY_SKIPPED"; fi
