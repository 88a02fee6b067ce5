// Package previous lets the broker reach the partitions of other nodes while these may run release 28375a93, which knows no calls
// between brokers (actors/remote). It sends what that release's HTTP gateway sent: requests of the NATS API, on a connection to the
// node's own NATS server.
//
// It is used only below the feature level metadata.BrokerLevel. Delete it when metadata.LowestLevel reaches that, and
// with it msg.ReadSchemas and msg.AppendSchemas.
//
//	exchange.go   sends a request, and receives its responses
//	append.go     appends a batch, or records with message ids
//	read.go       reads batches, or looks up an offset
//	schemas.go    does both for the schema registry, with requests to an actor, the keeper, which this node runs for the others, too
package previous
