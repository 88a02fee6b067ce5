// Package sim tests an application against a whole Troupe cluster inside a Go test, with faults that follow from a seed. The cluster runs
// the broker's own code in virtual time, over simulated links and disks.
//
// # Test an application
//
// Search injects faults into the instances of a consumer by itself, checks what they process, and shrinks a failure. Begin there.
// SearchCommand, which is troupe sim app, runs the same search on real processes.
//
// Test runs a scenario for many seeds. The scenario starts instances of an application, which use the Go client (gateway/client) or
// franz-go, and kills, pauses or disconnects them. rebalance_test.go is an example to copy, and docs/build/testing-applications.md the
// manual. An application's goroutines are not deterministic: a seed reproduces the faults, and not their interleaving.
//
// An application that connects the Go client itself passes Endpoint.NATS, client.WithDialer(Endpoint.Dial) and
// client.WithName(Endpoint.Name). The context of franz-go's rebalance callbacks belongs to no instance, so Process needs the application's
// own there. Members with the consumer protocol (KIP-848) over Kafka's protocol have a session timeout of 6 s. A process runs one
// simulation at a time, and crypto/rand draws from the seed meanwhile.
//
// # What a search checks and excuses
//
// For an application that never reports a record twice, the search does not check the order of the records that an instance had when it was
// paused or disconnected.
//
// Each seed begins with a kill, a stop and a pause during a slow write, and a call of Process that returns ErrWriteFailed. With Output,
// that call is left out, and order is checked within each partition of that topic.
//
// Reads are not judged if several groups read a topic, and over NATS, a late commit is found only if it moves back.
//
// A search excuses these commits, because client libraries cause them:
//
//   - those that move back after the owner was disconnected;
//   - those for the partitions that an instance had when it was evicted from its group, during that fault and the next;
//   - one that directly follows the instance's SyncGroup, as aiokafka sends it for the batch in hand;
//   - one that repeats the offsets of a commit that has failed in an outage, as aiokafka retries it even after a handover;
//   - those that move back after a lost response, or within 5 s of a later commit if the coordinator has rejected the instance's commits;
//   - under KIP-848, those for the partitions that an instance had when it was paused or disconnected;
//   - with real processes, those of kafka-go with its default client id, whose Reader has no rebalance callbacks.
//
// Late writes are allowed for an instance that was ever paused or disconnected, or has run in an outage. Faults of nodes are not shrunk.
//
// A seed publishes about 10,000 records, most of them in its outages. Progress and membership are checked before more records are
// published. After a fault, the application gets more records and the progress timeout to commit, but no shutdown. One that needed the
// shutdown before the first fault is checked for lag only at the end. An owner that keeps a partition in a rebalance must not rewind
// either.
//
// In an outage, a failing store responds to reports with 503, and to results with TOPIC_AUTHORIZATION_FAILED. An instance that commits past
// a hanging write is killed. The coordinator rejects requests with COORDINATOR_LOAD_IN_PROGRESS, which is left out if the application never
// sends them. A commit or EndTxn whose response is lost takes effect, and then its connection closes, except over NATS.
//
// With Command.Lookup, a search fails if none of the 20 sampled records is stored, and warns if some are missing.
//
// # Files
//
// The cluster itself is in test/brokersim, which is no API for users.
//
//	search.go        Search, which shrinks and reports; search_app.go and search_process.go are what the application uses;
//	                 search_trial.go is one run, search_faults.go and search_moments.go its faults and when they strike,
//	                 search_records.go what was processed, search_check.go the guarantees, search_publish.go the input;
//	                 search_results.go reads results and dead letters; search_strict.go judges what timeline_handovers.go has seen;
//	                 search_outages.go has the faults that last, and search_outage_requests.go what they do to requests;
//	                 search_stage.go is what a run needs of its environment, and search_simulated.go that in virtual time
//	command.go       SearchCommand; command_stage.go is the environment of real processes, with a real node (command_broker.go);
//	                 command_instance.go is a process (internal/subprocess) behind a proxy (internal/proxy), command_requests.go and
//	                 command_commits.go what happens to its requests, command_reports.go how it reports; command_progress.go tells
//	                 slow from wrong, command_doubts.go skipped from lost; command_exits.go judges crashes, command_hints.go explains;
//	                 command_samples.go makes the input, command_database.go queries the application's database, command_unseen.go
//	                 times the faults if nothing is reported, and command_summary.go counts and warns
//	scenario.go      Test and its scenarios; scenario_run.go runs one, scenario_hang.go explains one that hangs
//	instance.go      instances of an application and their faults; instance_client.go their Go clients,
//	                 instance_hooks.go what their clients report
//	timeline.go      what a failed scenario prints; timeline_log.go reads the owners of partitions from the offsets topic,
//	                 timeline_story.go selects the events of one record
//	cluster.go       the faults and queries of a scenario's nodes; options.go configures them
//	day_test.go      a test of the broker that is built on Test: ordinary days, which cross each way to consume and publish with
//	                 restarts, deployments and other operations; day_real_test.go has the same days on real, secured nodes
package sim
