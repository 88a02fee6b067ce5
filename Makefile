# Targets need only Go, unless they say otherwise.

GO ?= go

.PHONY: help build release test sim race lint vulns fuzz interop bench groups nats loss faults grow clean

help: ## this list
	@sed -n 's/^\([a-z]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 10

build: ## the binary, ./troupe
	$(GO) build -trimpath -o troupe ./cmd/troupe

release: ## archives, Debian packages, container images and the Helm chart, with checksums, in ./dist; SIGN_KEY=FILE signs them with an SSH key
	$(GO) run ./cmd/troupe/packaging $(if $(SIGN_KEY),-sign-key "$(SIGN_KEY)")

test: ## what README's second command runs
	$(GO) test ./...

sim: ## SEEDS simulated minutes, each twice, in two processes that must agree
	$(GO) test -count=1 -timeout 20m ./test/sim -run '^TestSeeds$$' -v -sim.seeds=$(or $(SEEDS),200) -sim.for=60s

race: ## the same under the race detector
	$(GO) test -race -timeout 60m ./...

lint: ## formatting, vet, staticcheck (pinned in go.mod), and the repository's own rules
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt -w on these files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags synctests ./test/sim
	$(GO) tool staticcheck ./...
	$(GO) test -count=1 ./test/lint

vulns: ## known vulnerabilities in the code that the binary uses, from vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/troupe

fuzz: ## every fuzz target for FUZZ_TIME each
	test/lint/fuzz.sh $(FUZZ_TIME)

interop: ## real clients against a real node; needs kcat, Java 17 and Maven for their parts
	$(GO) test -count=1 -timeout 20m ./test/interop/...

bench: ## side by side with Apache Kafka; needs Java 17 and Maven
	$(GO) run ./test/bench

groups: ## rebalances and commits beside Apache Kafka, three nodes each; needs Java 17 and Maven
	$(GO) run ./test/bench/groups

nats: ## the NATS API, the Go client, the Kafka API and JetStream, three nodes each
	$(GO) run ./test/bench/nats

loss: ## the long rounds of killing and power loss
	TROUPE_LOSS_ROUNDS=100 $(GO) test -count=1 -timeout 30m -run Loss ./test/crash/loss

faults: ## ten minutes of kills, pauses, cuts and restarts under producers, and ten under transactions, all checked
	TROUPE_FAULT_MINUTES=10 $(GO) test -v -count=1 -timeout 30m -run TestNothingAcknowledgedIsLost ./test/cluster
	TROUPE_FAULT_MINUTES=10 $(GO) test -v -count=1 -timeout 30m -run TestTransactionsHoldUnderFaults ./test/transactions

grow: ## a fourth node joins three that hold 5 GiB and are written to; needs 25 GiB of room
	TROUPE_GROW_MIB=5120 $(GO) test -v -count=1 -timeout 30m -run TestAFourthNodeTakesItsShare ./test/cluster

clean:
	rm -rf troupe data dist
