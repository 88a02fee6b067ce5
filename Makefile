# Targets need only Go, unless they say otherwise.

GO ?= go
# TESTFLAGS are passed to `go test`, as in `make test-long TESTFLAGS=-v`.
GO_TEST = $(GO) test $(TESTFLAGS)
# Tests often wait, so more packages run at the same time than there are processors. `make lint` runs vet.
# The compiler and the linker are faster with more memory. No flag changes their output, so `go run` shares the build cache.
QUICK_FLAGS = -p $$(($$(getconf _NPROCESSORS_ONLN) + 1)) -timeout 25m -vet=off -toolexec='env GOGC=400'
LONG_FLAGS = -p 3 -timeout 25m -vet=off
# By default the race detector maps new shadow memory for each allocation above 64 KiB, and pays a page fault for each page of it.
RACE_TEST = GORACE="clear_shadow_mmap_threshold=16777216 $(GORACE)" $(GO_TEST) $(LONG_FLAGS) -race
SIM_TAGS = -tags invariants,synctests
# Packages that run the simulator. Their long tests get those tags.
SIMULATED = ./test/sim ./test/streams ./test/queues ./test/delays ./test/conditional

packages = $(patsubst $(shell $(GO) list -m)/%,./%,$(shell $(GO) list -f '$(1)' ./...))
TESTED = $(call packages,{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}})
# `make test` leaves these to `make test-long`: the end-to-end suites of single features, most of which link a node of their own, and the
# only package that needs Pebble.
DEFERRED = $(filter-out $(CORE_SUITES),$(filter ./test/%,$(TESTED))) ./cmd/demo ./gateway/client/streams/disk
CORE_SUITES = ./test/sim ./test/clients/sdk ./test/cluster ./test/crash/loss
# The packages of `make test-long`. Each one with long tests imports test/long.
LONG = $(sort $(DEFERRED) $(patsubst %/,%,$(dir $(shell grep -rl --include='*_test.go' '/test/long"$$' .))))
# In alphabetical order these would start last, and run alone for minutes.
FIRST = ./test/upgrade ./test/sim/mutants ./wal
# Packages whose long tests run under the race detector, and only there. The slowest start first.
RACE_LONG = ./test/clients/console ./test/clients/sdk ./cmd/troupe ./cmd/node ./test/clients/browser ./cmd/memory
# The race detector has nothing to find in packages whose tests run on one goroutine, are all long, or whose nodes are a binary built without it.
NO_GOROUTINES = ./actors/network/bus/presence ./actors/pattern ./actors/point ./cmd/releasetest ./cmd/troupe/packaging ./coordinator/bootstrap \
	./coordinator/planner ./coordinator/controller ./coordinator/group ./coordinator/metadata% ./coordinator/statelog ./coordinator/txn ./gateway/client/order \
	./gateway/client/outbox ./gateway/schema/avro ./gateway/schema/jsonschema ./gateway/schema/protobuf \
	./gateway/nats ./gateway/broker/member ./gateway/nats/payload ./gateway/nats/protocol ./gateway/broker/model \
	./gateway/mirror/backup ./partitions/compaction ./partitions/replica ./test/fuzzing ./test/lint ./test/manual ./test/sim/mutants ./wal/invariants ./wal/record \
	./actors/network/detour ./actors/network/endpoint ./cmd/node/datadir ./cmd/troupe/clientconfig ./cmd/troupe/input ./cmd/troupe/offsetsfile \
	./gateway/mirror/kraft ./gateway/ops/kafkaclient ./gateway/ops/top ./cmd/demo/revenue ./gateway/broker/queue ./partitions/keyindex ./gateway/due ./gateway/spelling ./gateway/broker/delay%
NO_GOROUTINES += ./cmd/node/declared ./cmd/troupe/providers ./partitions/repair ./partitions/transfer ./coordinator/points ./gateway/mirror/kraft
# Nor is it worth compiling Pebble a second time for the few lines around it.
NO_GOROUTINES += ./gateway/client/streams/disk
BLACK_BOX = ./test/clients/silent ./test/conformance ./test/crash/% ./test/interop% ./test/kubernetes ./test/migration ./test/stored \
	./test/copies ./test/guards ./test/upgrade ./test/streams/differential ./test/links ./test/dropin ./test/bench
# Tests of the default set in RACE_LONG that only type-check the source or run the simulator.
ONE_GOROUTINE = ^Test(ReleasedJSONFieldsStay|Sim)$$
# The simulator runs on one goroutine, except in the tests of files that import a real client.
SIM_GUESTS = ^($(shell grep -lE '(/gateway/client|/kgo|/nats\.go)"$$' test/sim/*_test.go | xargs grep -ohP '^func \KTest\w+' | paste -sd'|'))$$

.PHONY: help build release test test-long sim race lint lint-js vulns fuzz interop bench groups nats loss faults copies guards grow upgrade \
	compare chart screenshot clean

help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 11

build: ## the binary, ./troupe
	$(GO) build -trimpath -o troupe ./cmd/troupe

release: ## archives, Debian packages, container images and the Helm chart, with checksums, in ./dist; SIGN_KEY=FILE signs them with an SSH key
	$(GO) run ./cmd/troupe/packaging $(if $(SIGN_KEY),-sign-key "$(SIGN_KEY)")

test: ## the default set: unit tests, real clusters, the SDK and the simulator
	@$(GO_TEST) $(QUICK_FLAGS) $(filter-out $(DEFERRED),$(TESTED))

test-long: ## the long tests, then `make race`; those that lack Java, Python, Node, Chromium, kcat or root are skipped
	TROUPE_LONG=1 $(GO_TEST) $(LONG_FLAGS) $(FIRST) $(filter-out $(FIRST) $(RACE_LONG) $(SIMULATED),$(LONG))
	TROUPE_LONG=1 $(GO_TEST) $(LONG_FLAGS) $(SIM_TAGS) $(SIMULATED)
	@$(MAKE) --no-print-directory race

race: ## the race detector, on all code that has goroutines; needs a C compiler
	TROUPE_LONG=1 $(RACE_TEST) $(RACE_LONG) -skip '$(ONE_GOROUTINE)'
	$(RACE_TEST) $(filter-out $(RACE_LONG) $(NO_GOROUTINES) $(BLACK_BOX) ./test/sim,$(TESTED))
	$(RACE_TEST) ./test/sim -run '$(SIM_GUESTS)'

sim: ## SEEDS simulated minutes, each twice, in two processes that must agree
	$(GO_TEST) -count=1 -timeout 0 $(SIM_TAGS) ./test/sim -run '^TestSeeds$$' -v -sim.seeds=$(or $(SEEDS),200) -sim.for=60s

lint: ## formatting, vet, staticcheck (pinned in go.mod), and the repository's own rules
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt -w on these files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet $(SIM_TAGS) ./test/sim ./wal/invariants
	$(GO) tool staticcheck ./...
	$(GO) test -count=1 ./test/lint

lint-js: ## ESLint; needs `npm install -g eslint@10 @eslint/js@10 globals@17`
	NODE_PATH="$$(npm root -g)" eslint --max-warnings 0 .

vulns: ## known vulnerabilities in the code that the binary uses, from vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/troupe

fuzz: ## every fuzz target for FUZZ_TIME each, one per processor at a time
	test/lint/fuzz.sh $(FUZZ_TIME)

interop: ## real clients against a real node; needs kcat, Java 17 and Maven for their parts
	TROUPE_LONG=1 $(GO) test -count=1 -timeout 20m ./test/interop/...

bench: ## side by side with Apache Kafka; needs Java 17 and Maven
	$(GO) run ./test/bench

compare: ## marks what is worse than in the last release, or in COMMIT; ONLY selects loads, ROUNDS (6) repeats them, DIR holds the data
	$(GO) run ./test/bench -compare -rounds $(or $(ROUNDS),6) -only "$(ONLY)" $(if $(COMMIT),-commit "$(COMMIT)") $(if $(DIR),-dir "$(DIR)")

groups: ## rebalances and commits beside Apache Kafka, three nodes each; needs Java 17 and Maven
	$(GO) run ./test/bench/groups

nats: ## the NATS API, the Go client, the Kafka API and JetStream, three nodes each
	$(GO) run ./test/bench/nats

loss: ## the long rounds of killing and power loss
	TROUPE_LOSS_ROUNDS=100 $(GO) test -count=1 -timeout 30m -run Loss ./test/crash/loss

faults: ## ten minutes of kills, pauses, cuts and restarts under producers, and ten under transactions, all checked
	TROUPE_LONG=1 TROUPE_FAULT_MINUTES=10 $(GO) test -v -count=1 -timeout 30m -run TestNothingAcknowledgedIsLost ./test/cluster
	TROUPE_LONG=1 TROUPE_FAULT_MINUTES=10 $(GO) test -v -count=1 -timeout 30m -run TestTransactionsHoldUnderFaults ./test/transactions

copies: ## MINUTES (10) of forks, backups, restores and imports beside transactions, compaction and retention, all checked
	TROUPE_LONG=1 $(GO) test -v -count=1 -timeout 0 ./test/copies -copies.for $(or $(MINUTES),10)m

guards: ## every API, subject and route with its most expensive inputs, AT_ONCE (30) at a time, against a node with 1 GiB; takes hours
	TROUPE_LONG=1 TROUPE_GUARDS_SOAK=$(or $(AT_ONCE),30) $(GO) test -v -count=1 -timeout 0 ./test/guards

grow: ## a fourth node joins three that hold 5 GiB and are written to; needs 25 GiB of room
	TROUPE_LONG=1 TROUPE_GROW_MIB=5120 $(GO) test -v -count=1 -timeout 30m -run TestAFourthNodeTakesItsShare ./test/cluster

upgrade: ## rolling upgrades under load from the last release, which is built from git, or from the binary FROM
	TROUPE_LONG=1 TROUPE_REQUIRE_TOOLS=1 $(GO_TEST) -v -count=1 -timeout 30m ./test/upgrade -upgrade.from "$(abspath $(FROM))"

chart: ## the Helm chart under Kubernetes' controllers; needs helm, etcd, kube-apiserver, kube-controller-manager; FROM as for upgrade
	TROUPE_LONG=1 TROUPE_REQUIRE_TOOLS=1 $(GO_TEST) -v -count=1 -timeout 30m ./test/kubernetes -run TestRelease -chart.controllers \
		-chart.from "$(abspath $(FROM))" -chart.port $(or $(PORT),0)

screenshot: build ## the README's picture of the console, from the demo; needs playwright-core and chromium-headless-shell, or CHROMIUM=PATH
	NODE_PATH="$$(npm root -g)" CHROMIUM="$(or $(CHROMIUM),$$(command -v chromium-headless-shell))" \
		node cmd/demo/screenshot.mjs ./troupe docs/console.png

clean:
	rm -rf troupe data dist
