// Package diskfull fills a small, real file system under a real broker, or aborts it. Each test runs on ext4 and on XFS.
//
// On a full disk the broker refuses producers with KAFKA_STORAGE_ERROR and nothing else: reads, metadata and deletion
// continue, and producers are accepted again when there is space. The tests mount a file system of their own, and never
// fill another one. They are long tests, and need root (test/long).
package diskfull
