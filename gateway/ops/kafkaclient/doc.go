// Package kafkaclient has what the command line, backups and imports share as clients of Kafka's protocol: looking up a topic and
// its offsets, and fetching a partition's batches as they are stored, which franz-go's consumer does not offer. Retries are left to
// the callers, except by AllGroups and Cluster.
package kafkaclient
