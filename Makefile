# Targets need only Go, unless they say otherwise.

GO ?= go
# The compiler and the linker are faster if they collect no garbage below 1 GiB. That does not change their output, so plain go commands
# share the build cache.
BUILD_FLAGS = -toolexec='env GOGC=off GOMEMLIMIT=1GiB'
# TESTFLAGS are passed to `go test`, as in `make test-long TESTFLAGS=-v`. `make lint` runs vet.
# Tests often wait, so more packages run at the same time than there are processors.
GO_TEST = $(GO) test $(BUILD_FLAGS) -p $$(($$(getconf _NPROCESSORS_ONLN) + 1)) -timeout 40m -vet=off $(TESTFLAGS)
# Without pebblegozstd, Pebble takes 75 s more to compile, for a zstd in C that no store uses.
E2E_TAGS = -tags e2e,pebblegozstd
SIM_TAGS = $(E2E_TAGS),invariants,synctests
# Followed by a set's name, this prints the set's packages and tests. Each test says for itself where it belongs: see `go doc ./test/sets`.
SET = $(GO) run ./test/sets

.PHONY: help demo build release test test-long soak sim race lint lint-js lint-py vulns fuzz interop bench loss faults copies guards grow \
	upgrade figures compare chart screenshot clean simulated real

help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 11

demo: ## three nodes with a demo workload, until Ctrl-C; prints each package that it compiles
	$(GO) run -v $(BUILD_FLAGS) ./cmd/troupe local --demo

build: ## the binary, ./troupe
	$(GO) build -trimpath -o troupe ./cmd/troupe

release: ## archives, Debian packages, container images and the Helm chart, with checksums, in ./dist; SIGN_KEY=FILE signs them with an SSH key
	$(GO) run ./cmd/troupe/packaging $(if $(SIGN_KEY),-sign-key "$(SIGN_KEY)")

test: ## the tests of `go test ./...`: unit tests, real clusters, the SDK and the simulator
	@$(GO_TEST) $$($(SET) default)

test-long: ## what `make test` leaves out, and `make race`; tests that lack Java, Python, Node, Chromium, kcat or root are skipped
	@$(MAKE) --no-print-directory --keep-going --jobs=2 simulated real

# The simulator takes the processor time that real clusters leave while they wait. One package at a time is enough for that.
simulated:
	@TROUPE_LONG=1 $(GO_TEST) $(SIM_TAGS) -p 1 $$($(SET) simulated)

real:
	@TROUPE_LONG=1 $(GO_TEST) $(E2E_TAGS) $$($(SET) long)
	@$(MAKE) --no-print-directory race

# The tests get the timer slack of `troupe serve`, for the reason in cmd/troupe/serve/timer_slack_linux.go. Without the threshold, the detector
# maps new shadow memory for each allocation above 64 KiB, and pays a page fault for each page of it.
race: ## the race detector, on all code that has goroutines; needs a C compiler
	@{ echo 400000 >/proc/self/timerslack_ns; } 2>/dev/null; GORACE="clear_shadow_mmap_threshold=16777216 atexit_sleep_ms=0 $(GORACE)" \
		$(GO_TEST) $(E2E_TAGS) -race $$($(SET) race)

soak: ## lists the tests that are too long for CI; ONLY=REGEXP runs some, and LENGTH (100) is their size in percent
	@test/soak/run.sh

loss faults copies guards grow:
	@ONLY=^$@ test/soak/run.sh

sim: ## SEEDS simulated minutes, each twice, in two processes that must agree
	$(GO_TEST) -count=1 -timeout 0 $(SIM_TAGS) ./test/brokersim -run '^TestSeeds$$' -v -sim.seeds=$(or $(SEEDS),200) -sim.for=60s

lint: ## formatting, vet, staticcheck (pinned in go.mod), and the repository's own rules
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt -w on these files"; exit 1; }
	$(GO) vet $(E2E_TAGS) ./...
	$(GO) vet $(SIM_TAGS) $$($(SET) simulated) ./wal/invariants
	$(GO) tool staticcheck $(E2E_TAGS) ./...
	$(GO) test $(E2E_TAGS) -vet=off -count=1 ./test/lint

lint-js: ## ESLint; needs `npm install -g eslint@10 @eslint/js@10 globals@17`
	NODE_PATH="$$(npm root -g)" eslint --max-warnings 0 .

lint-py: ## Ruff; needs `pip install ruff`
	ruff check --no-cache --config .ci/ruff.toml

vulns: ## known vulnerabilities in the code that the binary uses, from vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/troupe

fuzz: ## every fuzz target for FUZZ_TIME each, one per processor at a time
	test/lint/fuzz.sh $(FUZZ_TIME)

interop: ## real clients against a real node; needs kcat, Java 17 and Maven for their parts
	TROUPE_LONG=1 $(GO) test $(E2E_TAGS) -count=1 -timeout 20m ./test/interop/...

bench: ## side by side with Apache Kafka; needs Java 17 and Maven
	$(GO) run ./test/bench

figures: build ## measures and rewrites the tables of the benchmarks page and the README; needs Java 17, Maven and a quiet machine
	$(GO) run ./test/bench $(FIGURES),README.md -partitions -defaults -warm-up 3m -limit 90m
	$(GO) run ./test/bench/failover $(FIGURES) -scale 0.1
	$(GO) run ./test/bench/idle $(FIGURES) -kafka=false -nodes 3 -partitions 10000
	for program in groups queues nats streams links; do $(GO) run ./test/bench/$$program $(FIGURES) || exit; done
figures: FIGURES = -troupe "$(CURDIR)/troupe" -write docs/reference/benchmarks.md

compare: ## marks what is worse than in the last release, or in COMMIT; ONLY selects loads, ROUNDS (6) repeats them, DIR holds the data
	$(GO) run ./test/bench -compare -rounds $(or $(ROUNDS),6) -only "$(ONLY)" $(if $(COMMIT),-commit "$(COMMIT)") $(if $(DIR),-dir "$(DIR)")

upgrade: ## rolling upgrades under load from the last release, which is built from git, or from the binary FROM
	TROUPE_LONG=1 TROUPE_REQUIRE_TOOLS=1 $(GO_TEST) $(E2E_TAGS) -v -count=1 -timeout 30m ./test/upgrade -upgrade.from "$(abspath $(FROM))"

chart: ## the Helm chart under Kubernetes' controllers; needs helm, etcd, kube-apiserver, kube-controller-manager; FROM as for upgrade
	TROUPE_LONG=1 TROUPE_REQUIRE_TOOLS=1 $(GO_TEST) $(E2E_TAGS) -v -count=1 -timeout 30m ./test/kubernetes -run TestRelease -chart.controllers \
		-chart.from "$(abspath $(FROM))" -chart.port $(or $(PORT),0)

screenshot: build ## the README's picture of the console, from the demo; needs playwright-core and chromium-headless-shell, or CHROMIUM=PATH
	NODE_PATH="$$(npm root -g)" CHROMIUM="$(or $(CHROMIUM),$$(command -v chromium-headless-shell))" \
		node cmd/demo/screenshot.mjs ./troupe docs/console.png

clean:
	rm -rf troupe data dist
