// Package guards tests that no request can exhaust a node's memory or starve another client.
//
// An entry is a Kafka API, a NATS subject or an HTTP route. The entries come from the node's ApiVersions response, from
// protocol.Requests and from the route tables in the source, so a new one can't be left out. Each entry has inputs that are
// as expensive as its limits allow. They go to the real binary, which has TLS, ACLs and `--memory 1GiB`, without credentials,
// without permissions, and with all permissions:
//
//   - A trial sends an input once, at 1/256 of its size. It shows that the node survives it, that it gets past authorization
//     if it has the permissions, and how much it makes the node allocate.
//   - A flood sends an input of the full size to a new node, 30 times at once, as two principals. The node's peak resident
//     memory must stay below 1 GiB, and a third principal must be served throughout, in all protocols. If the input is
//     rejected, the flood is repeated within 20% of the largest size that is decoded, and of the largest that succeeds.
//
// The long set has the trials of all inputs with permissions, one of each entry without, and the floods in the list `worst`.
// TROUPE_GUARDS_SOAK=30 runs all trials, and floods each entry with its specific inputs and with the generic one that allocated
// most in its trial, that many at once. Subtests are named entry/credentials/input/trial or flood:
//
//	TROUPE_LONG=1 TROUPE_GUARDS_SOAK=30 go test -tags e2e ./test/guards -v -run 'Inputs/^kafka_Produce$/^permitted/gzip'
//
// That takes hours. With TROUPE_GUARDS_RESPONSES=5, a flood that has lasted ten seconds ends after five responses, while its other
// requests still wait in the node, and after half a minute in any case.
//
// The same entries are sent without credentials to nodes with every kind of listener, authorizer mode and wildcard ACL, and must serve
// exactly whom testdata/access.txt says. A new entry fails that test until it has its line there.
//
// background_test.go stores batches that expand hugely, and then has the node decode them on its own, within the same memory.
//
// crowds_test.go counts the work that many streams, members, partitions or versions cause, and uses up a node's file descriptors.
//
// Resident memory is read from Linux's /proc. A node that reaches 1.5 GiB is killed.
package guards
