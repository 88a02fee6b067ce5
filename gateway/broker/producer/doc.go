// Package producer publishes records for clients that leave it to the node to be their Kafka producer, such as those of HTTP. It picks
// partitions, builds batches, and repeats an append until its outcome is certain.
//
// No record is stored twice: a batch has the sequence number of an idempotent producer, or its records have message ids. Each
// partition gets the batches of one request one after the other, so they stay in order on whatever way they travel. An outcome that
// is unknown is reported as unknown. A request that has ended keeps none of its records. Nothing blocks.
//
//	publication.go   a request: its room among the others, its partitions, and its end
//	batches.go       the batches of one partition, and their retries
//	sift.go          finds the invalid records of a rejected batch
//	producers.go     the ids and sequence numbers of idempotent producers
package producer
