// Package quota keeps clients within their quotas, for every protocol (KIP-13, KIP-124, KIP-546, KIP-599, KIP-612).
//
// A quota limits what clients use on each node, per second. Which one applies depends on the client's user and client id, as in
// Kafka (limits.go). What a client uses is charged to its account, which it may share with others (account.go). When an
// account is overdrawn, Charge returns for how long its clients must pause. The caller answers first, and then stops reading
// from this client. Nobody else waits.
//
//	if pause := quotas.Charge(client, quota.Produced, bytes); pause > 0 {
//		…
//	}
//
// A pause holds back only one connection, so reads also return no records while the account is overdrawn (Consume). Readers that were
// held back take turns (turns.go).
//
// While the cluster has no quota, a charge costs one atomic load.
//
// # Turns
//
// Readers that take turns divide the burst among them. A turn has at least one batch, so a round takes longer than ten seconds if the
// batches are large for the quota. The NATS fetches and takes of one user count as one reader, and so do the HTTP requests of one host and
// program for the same path.
package quota
