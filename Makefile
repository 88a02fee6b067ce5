# Targets need only Go, unless they say otherwise.

GO ?= go
# The compiler and the linker are faster if they collect no garbage below 1 GiB. That does not change their output, so plain go commands
# share the build cache.
BUILD_FLAGS = -toolexec='env GOGC=off GOMEMLIMIT=1GiB'
# TESTFLAGS are passed to `go test`, as in `make test-long TESTFLAGS=-v`. `make lint` runs vet.
# Tests often wait, so more packages run at the same time than there are processors.
GO_TEST = $(GO) test $(BUILD_FLAGS) -p $$(($$(getconf _NPROCESSORS_ONLN) + 1)) -timeout 25m -vet=off $(TESTFLAGS)
# This shell and its tests get the timer slack of `troupe serve`, for the reason in cmd/troupe/timer_slack_linux.go.
RAISE_SLACK = { echo 400000 >/proc/self/timerslack_ns; } 2>/dev/null
# By default the race detector maps new shadow memory for each allocation above 64 KiB, and pays a page fault for each page of it.
RACE_TEST = $(RAISE_SLACK); GORACE="clear_shadow_mmap_threshold=16777216 atexit_sleep_ms=0 $(GORACE)" $(GO_TEST) $(E2E_TAGS) -race
# Without pebblegozstd, Pebble takes 75 s more to compile, for a zstd in C that no store uses.
E2E_TAGS = -tags e2e,pebblegozstd
SIM_TAGS = $(E2E_TAGS),invariants,synctests
# Packages that run the simulator. The long set runs all their tests, with those tags.
SIMULATED = ./test/sim ./test/streams ./test/queues ./test/delays ./test/conditional

# `go test ./...` also compiles the packages that have no tests, such as the benchmarks.
TESTED = $(patsubst $(shell $(GO) list -m)/%,./%,$(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...))
LONG_FILES = $(shell grep -rlE --include='*_test.go' '^//go:build e2e|/test/long"$$' .)
LONG = $(filter-out $(SIMULATED) ./test/lint,$(sort $(patsubst %/,%,$(dir $(LONG_FILES)))))
# In alphabetical order these would start last, and run alone for minutes.
FIRST = ./test/upgrade ./test/cluster ./test/guards ./wal
# End-to-end suites that the race detector runs beside the default set, without their long tests.
RACED_SUITES = ./test/clients/mixed ./test/clients/publishing ./test/clients/rest ./test/clients/serde ./test/delays
# The race detector has nothing to find in packages whose tests run on one goroutine.
NO_GOROUTINES = ./actors/network/bus/presence ./actors/pattern ./actors/point ./cmd/releasetest ./coordinator/bootstrap \
	./coordinator/planner ./coordinator/controller ./coordinator/group ./coordinator/metadata% ./coordinator/statelog ./coordinator/txn ./gateway/client/order \
	./gateway/client/outbox ./gateway/schema/avro ./gateway/schema/jsonschema ./gateway/schema/protobuf ./gateway/schema/schemajson \
	./gateway/nats ./gateway/broker/member ./gateway/nats/payload ./gateway/nats/protocol ./gateway/broker/model \
	./gateway/mirror/backup ./partitions/compaction ./partitions/replica ./test/fuzzing ./wal/invariants ./wal/record \
	./actors/network/detour ./actors/network/endpoint ./cmd/node/datadir ./cmd/troupe/clientconfig ./cmd/troupe/input ./cmd/troupe/offsetsfile \
	./gateway/mirror/kraft ./gateway/ops/kafkaclient ./gateway/ops/top ./cmd/demo/revenue ./gateway/broker/queue ./partitions/keyindex ./gateway/due ./gateway/spelling ./gateway/broker/delay%
NO_GOROUTINES += ./cmd/node/declared ./cmd/troupe/providers ./partitions/repair ./partitions/leadership ./partitions/transfer ./coordinator/points
# Nor in these tests of other packages.
ONE_GOROUTINE = Released.*Stay Sim ReferenceIsCurrent CommandLinesOfTheManualParse EntriesAroundDamageAreReadable PagedMap.* \
	HelpSetsConnectionFlagsApartAndHidesSpellings EverySpellingIsAcceptedOrRejectedByEveryCommand LoggedRefusalsAreBounded \
	CompressedBatchIsDecodedOnceForManySingleRecords LargeValuesAreNotCopied EachDeviationFromTheChecklistIsOneFinding \
	ExpensiveConfigsAreNamedWithTheirCostAndCure ManifestAgreesWithAListThroughAppendsAndCuts ExcuseLastsLongerWithVeryManyReplicas \
	FilesWithManyCommittedBytesAreSyncedOneAtATime AcknowledgedWritesSurvivePowerFailures
# These move much data through the same goroutines as a smaller test in their file.
BULKY = RareLightWritesCostACrowdLittleAndFindAShortQueue LogThatNobodyReadsKeepsOnlyItsEndCached OneConsumerSaturatesTheLink
UNRACED = ^Test($(shell echo '$(ONE_GOROUTINE) $(BULKY)' | tr ' ' '|'))$$
# The simulator runs on one goroutine, except in the tests of files that import a real client.
SIM_GUESTS = ^($(shell grep -lE '(/gateway/client|/kgo|/nats\.go)"$$' test/sim/*_test.go | xargs grep -ohP '^func \KTest\w+' | paste -sd'|'))$$
# The simulator would leave all processors but one idle. Each target prints its output when it ends, so that their lines don't mix.
TWO_AT_ONCE = $(if $(filter output-sync,$(.FEATURES)),--jobs=2 --output-sync=target)

.PHONY: help demo build release test test-long soak sim race lint lint-js vulns fuzz interop bench groups nats loss faults copies guards grow upgrade \
	figures compare chart screenshot clean simulated race-packages race-guests

help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 11

demo: ## three nodes with a demo workload, until Ctrl-C; prints each package that it compiles
	$(GO) run -v $(BUILD_FLAGS) ./cmd/troupe local --demo

build: ## the binary, ./troupe
	$(GO) build -trimpath -o troupe ./cmd/troupe

release: ## archives, Debian packages, container images and the Helm chart, with checksums, in ./dist; SIGN_KEY=FILE signs them with an SSH key
	$(GO) run ./cmd/troupe/packaging $(if $(SIGN_KEY),-sign-key "$(SIGN_KEY)")

test: ## the tests of `go test ./...`: unit tests, real clusters, the SDK and the simulator
	@$(GO_TEST) $(TESTED)

test-long: ## what `make test` leaves out, and `make race`; tests that lack Java, Python, Node, Chromium, kcat or root are skipped
	@TROUPE_LONG=1 $(GO_TEST) $(E2E_TAGS) $(FIRST) $(filter-out $(FIRST),$(LONG)) -run "$$(awk -f test/long/select.awk $(LONG_FILES))"
	@$(MAKE) --no-print-directory $(TWO_AT_ONCE) simulated race-guests
	@$(MAKE) --no-print-directory race-packages

simulated:
	TROUPE_LONG=1 $(GO_TEST) $(SIM_TAGS) $(SIMULATED)

race: race-packages race-guests ## the race detector, on all code that has goroutines; needs a C compiler

race-packages:
	@$(RACE_TEST) $(RACED_SUITES) $(filter-out $(NO_GOROUTINES) ./test/sim,$(TESTED)) -skip '$(UNRACED)'

race-guests:
	@$(RACE_TEST) ./test/sim -run '$(SIM_GUESTS)' -skip '^TestEveryOrderIsBilled$$/^seed=([3-9]|10)$$'

soak: ## lists the tests that are too long for CI; ONLY=REGEXP runs some, and LENGTH (100) is their size in percent
	@test/soak/run.sh

loss faults copies guards grow:
	@ONLY=^$@ test/soak/run.sh

sim: ## SEEDS simulated minutes, each twice, in two processes that must agree
	$(GO_TEST) -count=1 -timeout 0 $(SIM_TAGS) ./test/sim -run '^TestSeeds$$' -v -sim.seeds=$(or $(SEEDS),200) -sim.for=60s

lint: ## formatting, vet, staticcheck (pinned in go.mod), and the repository's own rules
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt -w on these files"; exit 1; }
	$(GO) vet $(E2E_TAGS) ./...
	$(GO) vet $(SIM_TAGS) $(SIMULATED) ./wal/invariants
	$(GO) tool staticcheck $(E2E_TAGS) ./...
	$(GO) test $(E2E_TAGS) -vet=off -count=1 ./test/lint

lint-js: ## ESLint; needs `npm install -g eslint@10 @eslint/js@10 globals@17`
	NODE_PATH="$$(npm root -g)" eslint --max-warnings 0 .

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
figures: FIGURES = -troupe "$(CURDIR)/troupe" -write docs/reference/benchmarks.md

compare: ## marks what is worse than in the last release, or in COMMIT; ONLY selects loads, ROUNDS (6) repeats them, DIR holds the data
	$(GO) run ./test/bench -compare -rounds $(or $(ROUNDS),6) -only "$(ONLY)" $(if $(COMMIT),-commit "$(COMMIT)") $(if $(DIR),-dir "$(DIR)")

groups: ## rebalances and commits beside Apache Kafka, three nodes each; needs Java 17 and Maven
	$(GO) run ./test/bench/groups

nats: ## the NATS API, the Go client, the Kafka API and JetStream, three nodes each
	$(GO) run ./test/bench/nats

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
