// Package fairness runs each way to consume once on real nodes, and the SDK's also in memory, and tests that none starves a partition
// while all have a backlog. It has what the ordinary days of test/sim lack: real sockets, two topics, records that are larger than a
// turn, and the streams library. ways_test.go has a row for each way.
package fairness
