// Package brokersim simulates a cluster to test the broker itself, deterministically from one seed. It runs the broker's own actors and
// cores in virtual time, over simulated links and disks. Checkers observe the cluster all the time. Applications use test/sim, which is
// built on this package; the API here may change in any release.
//
//	c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
//	c.CreateTopic("orders", 2, 3)
//	c.Produce("orders", 4)
//	c.Run(10 * time.Second)
//	c.Kill(1)
//	c.Run(10 * time.Second)
//	c.Check()
//
// Real clients can connect to such a cluster with Dialer, ServeNATS and During, inside synctest.Test.
//
// Without them, the same seed always produces the same run (Cluster.Trace), and everything runs on the caller's goroutine. A broken
// promise of the broker ends the run, and can be reproduced. The package must never model the broker itself, but only
// its environment. These are its files:
//
//	cluster.go       the cluster and its options; scenario.go is what test/sim needs of it, inspect.go what tests may see and do
//	clock.go         the clocks of the nodes, which differ a little
//	life.go          a process: its steps and timers, which stop while it is paused and are lost when it dies
//	coroutines.go    steps that block, in a write or until a closed log is open
//	node.go          a machine, and the parts of the product that run on it (cmd/node.Simulated)
//	network.go       links between nodes, which carry the product's own frames (partitions.Peers, actors/remote)
//	bus.go           the bus, a second path for requests and announcements
//	disk.go          logs in memory (log.go), which lose unsynced data at a power loss (log_crash.go)
//	disk_real.go     the product's own log files instead, which a ledger (ledger.go) damages at a power loss;
//	                 ledger_sectors.go has direct writes, writes in place, and what a failed sync loses
//	lone_store.go    a work that uses such files without a node, and crashes all the time; only plans have it
//	wire.go          clients of the product's Kafka API (conn.Conversation)
//	guests.go        clients with their own goroutines, in an application's test; machine.go their machines
//	inbox.go         lets nodes have goroutines: those of a clean stop (stop.go) and of the HTTP endpoint (http.go)
//	pair_test.go     two clusters whose nodes run cluster links, as guests of both
//	nats.go          the nodes' NATS servers and their routes; nats_conn.go the protocol, nats_gateway.go the connections
//	                 of the product's own gateway, nats_guests.go those of clients
//	producer.go      producers, producer_kafka.go those that use the Kafka API, stray.go those that never retry
//	probe.go         single writes and reads, which find out whether a partition serves
//	tail.go          consumers without a group; check_resume.go has those that send their requests to any node, in every seed
//	admin.go         administrators that change the cluster, churn.go those that create and delete topics all the time
//	group.go         consumer groups; group_member.go, group_classic.go and group_consumer.go are their clients,
//	                 group_faults.go their faults, group_book.go what can be observed of a group, group_ask.go what
//	                 a test can ask about it
//	script.go        clients whose program is written as one function
//	txn_*.go         transactional producers (txn_producer.go) that transfer money between partitions (txn_transfers.go),
//	                 or read, process and write (txn_chain.go); txn_late.go repeats messages late; txn_log.go is what
//	                 committed logs say about transactions
//	table.go         a client of a compacted topic, which checks what remains of it
//	bucket.go        an object store, bucket_faults.go its faults and a copy of the cluster; tiered.go and tiered_forks.go
//	                 are the clients of tiered topics
//	works.go         what clients do while a plan runs
//	wipe.go          a node that returns with an empty disk, old_disk.go with an older copy of its disk
//	rot.go           flipped bits in files
//	atlas.go         which disks may be damaged, and when; reach.go how far their logs go
//	faults.go        the kinds of faults; sickness.go has wrong clocks, and disks in whose writes actors are stuck;
//	                 faults_replication.go has those of single replicas and kinds of messages, faults_network.go
//	                 links that are half broken
//	production.go    the works and faults of idle partitions and small replication factors
//	overload.go      the faults of busy processors
//	plan.go          a run as text: a seed, knobs (knobs.go), works and faults; draw.go draws one, play.go runs it, shrink.go reduces it
//	check_*.go       the checkers, one per file; porcupine checks that the creation of topics is linearizable
//
// A failed assertion of the broker (wal/invariants) ends the run too, with the checker "assertion". Build with
// -tags invariants to include the expensive ones. The tag does not change the course of a run.
//
// # Production's settings, and liveness
//
// Two seeds in three run the partition that ships. Their clients pause for longer than logs stay open, and their actors wait for a
// processor, so that mailboxes fill. Healthy groups have no ticks, so nothing repeats a lost message by itself, and any write may hide a
// stall. So these seeds check that the cluster converges while all clients are held (check_converges.go), and that partitions make
// progress beside a fault that lasts (check_progress.go). In a plan, "knobs liveness=true" turns both checks on.
//
// These faults are aimed at liveness. A plan names one as in "at 5s lag 1 for 30s". A and B are nodes.
//
//	lag A, lag-link A B                round trips take longer than a lease
//	flap-node A                        all links of the node break again and again
//	drop-large-node A, drop-large A B  a large frame blocks its connection, as in an MTU black hole
//	no-dial A                          links stay up, but none can be opened
//	bus-isolate A, bus-cut A B         the bus is cut, and the links work; needs "knobs bus=true"
//	bus-late A                         the bus delivers late, and then loses the rest
//	read-only A                        the disk becomes read-only
//	no-open A                          logs that are closed can't be opened
//	lose-disk A                        the disk is replaced, even if it has the majority of a partition of the works rf1 and rf2
//	starve A                           actors wait for a processor
//	bursts                             every 3 s, the actors and entries of all nodes wait for up to 1.5 s, while pings pass
//	drain A                            the node is drained; after a long drain alone, it must lead no replicated partition
//	lull                               the clients stop writing, so that logs are closed
//	heal                               the faults so far end, and nodes that are down start
//
// The simulator replaces dialing, name lookups, the exchange of addresses, NATS routes, and nodes with several disks. It shows only their
// effect on links (no-dial, bus-cut), and the tests of real processes cover the code. Nor does it run the dispatcher's gates or the pacing
// of produce requests: bursts shows only the delays that these leave.
//
// # Real files
//
// Most seeds run the product's store (knob files). Its commit log is small or off (commit-log), so that it wraps, fills up
// and needs checkpoints within seconds. Direct writes and file syncs end in either order (sync-lag), and have the same faults.
//
//   - A direct write that fails, or is in flight at a crash, leaves each sector old or new.
//   - A power loss undoes any of the sectors that were overwritten since the file's last sync.
//   - After a failed sync the machine may keep running. Files then show sectors that the device lacks and no sync writes.
//   - A log must open with all that the store has reported as durable, even if other replicas have it (check_durable.go).
//
// A start takes no virtual time, so the power never fails during replay. The tests of wal cover that.
//
// # Long runs
//
// Many seeds find faults that no test was written for. One process per core simulates about 70 minutes in a minute:
//
//	troupe sim run --seeds 1..10000 --for 60s
//
// Any seed may have any kind of fault, beside any of the works: groups, transactions, tiered topics and restore points. Plan.admits lists
// the few pairs that no seed has.
//
// If a seed breaks a promise, shrink it to a plan (troupe sim shrink). Keep the plan as a file in testdata/plans, which
// TestPlans runs, or as a test in found_test.go, and name it after the fault.
//
// etcd's raft draws its election timeouts from crypto/rand.Reader. A simulation replaces that reader until it is
// closed, so a process can run only one simulation at a time.
package brokersim
