// Package fetch reads any partition from any node, for every protocol. Results have whole batches, unless the request allows an excerpt.
// They have no control batches and, for read_committed, none of aborted transactions.
//
//	Here    local.go     reads at once, if this node leads the partition. It is for actors, which decode what they get
//	Await   wait.go      tells such an actor when to read again: after new records, or a load from object storage
//	        barrier.go   holds back the end of a log with one replica until its acknowledged records are synced
//	Read    read.go      does both in the background, or calls the leader (remote.go), which does them there
//	        rack.go      lets Read try a follower in this node's rack first
//	        failover.go  lets Read begin again at the next leader
//	Fetch   fetched.go   waits for Read, and decodes within the memory of an HTTP request (records.go)
//	        turn.go      lets a crowd of such requests take turns at the processors
//	        excerpt.go   gives a reader of a few records only a part of a large batch, with the indexes of indexes.go
//
// A wait ends within a second when its client loses access, or the partition its leader. No read waits for memory: where there is none,
// it fails with ErrNoMemory or returns how much it needs (memory.go), and its caller decides whether to wait. So two nodes that read
// from each other can't deadlock.
//
// requested.go remembers how far consumers have fetched, for the count of the records that groups lose.
//
// Kafka's Fetch reads many partitions at once and sends parts of files, so it reads the views itself, with the same checks of
// msg.State.
package fetch
