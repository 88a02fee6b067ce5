// Package streams processes streams with state, windows and joins, exactly once. It is a library on top of the Go client, as Kafka Streams
// is on top of Kafka's, and works with Troupe over both protocols and with Apache Kafka.
//
//	t := streams.NewTopology("clicks-per-minute")
//	clicks := streams.From(t, serde.Topic[string, Click]{Name: "clicks", Key: serde.String(), Value: serde.JSON[Click]()})
//	counts := streams.CountWindows(clicks, "count", streams.Tumbling(time.Minute).Grace(10*time.Second).Final())
//	counts.To(serde.Topic[streams.Windowed[string], int64]{Name: "counts", Key: streams.WindowKeys(serde.String()), Value: serde.Int64()})
//	err := streams.New(c, t).Run(ctx)
//
// A Topology is built once, and can be run by any number of instances (App), or in a unit test (Driver). Steps that change a type are
// functions, since methods can't have type parameters. Mistakes in a topology are returned by App.Run and NewDriver. docs/build/streams.md
// is the manual.
//
// # Implementation
//
// Sources that are merged or joined form a part of the topology. A task runs a part for one partition number. An instance has one
// goroutine (session.go), which takes records from its tasks in turn (turns.go), and commits all of them in one transaction
// (commit.go). The consumer group only assigns partitions and fences commits: a client.PartitionReader reads inputs, changelogs and global
// tables. A second goroutine only leaves the group if a step hangs (watchdog.go). During a backlog, a third one passes the output to the
// publisher (send_queue.go).
//
// A topology has watermarks if a repartition topic feeds a step that goes by event time (graph.go), or with the option. Repartitioned
// records then carry their sender's stream time (watermark.go). A task sorts them into a channel for each sender (channels.go), merges
// those in a fixed order (merge.go), and commits how far it is with each (done.go). Without watermarks, it waits only for records that its
// own instance has yet to repartition (upstream.go).
//
// A step writes to a buffer (buffer.go). A commit sends the buffer to the step's changelog. Only when it is confirmed does the buffer reach
// the Store, together with the changelog's offset. So a Store always equals a prefix of its changelog, and every failure is handled alike:
// the instance drops its buffers, joins again, and reads the rest of the changelog (restore.go), which also settles an unknown outcome.
//
// A changelog is not a fixed history. Compaction may remove tombstones that a Store has not seen, so an old one is discarded, as is one
// whose topic was created again or truncated. Transactions of an earlier owner are waited out before a task runs: it waits until the
// group's offsets are stable, and then reads its changelogs to the high watermark.
// Records in a repartition topic exist nowhere else, so no task runs if a change would leave them behind (repartition.go).
// Nor does one whose stored keys would not be found again (keys.go). If only some would not, their lookups fail (aliases.go).
//
// The metadata of each offset says what the topology was (progress.go). Before an instance joins, it compares its own with that
// (preflight.go and moved.go), checks that no tool has set the offsets back (rewind.go), and waits for instances of another topology to
// leave (rollout.go).
//
// Before it commits, it looks for added partitions, and for joined topics that place a key differently (placement.go).
// Deleted input fails once (gaps.go). A reset takes the topics from the topology (reset.go), or from that metadata (reset_plan.go).
//
// Reading order: topology.go and stream.go; task.go and state.go; the steps in table.go, windows.go, window_sessions.go, join.go,
// join_window.go and processor.go; then app.go, session.go, assignment.go, restore.go and commit.go.
//
// # Differences from Kafka Streams
//
//   - Exactly-once is the default, and no cache swallows updates, so results don't depend on when commits happen. Changelogs get each key
//     once per commit.
//   - Steps are named, and repartitioning is explicit, since generated names shift when a topology changes.
//   - The stream time of windows and joins survives a restart. Kafka Streams begins anew, and may open a closed window again.
//   - Closed windows can't be queried, so that the grace period bounds the state. Write their results to a topic.
//   - WindowKeys writes start and end for all windows, and output is partitioned by all its bytes. Use MapKey for another format.
//   - Merged streams must be co-partitioned. A step with state would otherwise see a key in two tasks.
//   - Watermarks order records across instances. In Kafka Streams, the fastest instance makes the records of the others late, and one side
//     of a join runs ahead on a backlog. A watermark also advances for a record that is dropped before its repartition topic, or results
//     would wait for a partition whose records are all dropped. It stays behind by the time for which earlier steps hold results back.
//   - A record whose event time is too far ahead (MaxLead) fails. In Kafka Streams, it closes all windows of its partition.
//   - A global table applies its partitions in the order of their timestamps, so that a key's latest record wins after partitions were
//     added.
//   - A table from a topic has a changelog of its own, so that it is committed with the offsets.
//   - Final results and records without a partner come as soon as stream time allows. Kafka Streams emits them at most once a second, and
//     on a later record.
//   - A record without a partner always waits for the grace period. Kafka Streams emits it at once if stream time has passed its window,
//     and then again with a partner that comes within the grace period.
//   - A join keeps a record until stream time has passed its time + Before + After + Grace, so each record that is not late finds all
//     partners. Kafka's two stores expire records 1 ms earlier, each by a stream time of its own.
//   - A session takes records until it closes, and never afterwards. In Kafka Streams, a long retention of the store reopens closed
//     sessions.
//   - Aggregator.Merge gets only results of sessions. Kafka Streams first merges with the initial value, which here may be a nil map.
//   - A record that deletes a key in both sides of a table join deletes the result, which Kafka Streams keeps in an inner join. Such joins
//     and chained ones may emit more tombstones here.
//   - A late record counts once, also in joins, and null keys of a global table are not counted. Kafka Streams has one count of dropped
//     records, to which each closed hopping window adds.
//
// # Rejected changes
//
// Run fails if a changelog has the state of another kind of step or of other windows, if a step's keys are encoded otherwise, if an input
// has more partitions than the state of its tasks, if a changelog or its first records were deleted, if the group's offsets were deleted
// or set back, if a removed step returns after its inputs were processed, if a new table reads a topic for which the group has offsets, or
// if repartitioned records would be left behind.
package streams
