// Package metadata holds the cluster's image: nodes, topics, partitions, replicas and configs. It is a pure state
// machine over the records of __cluster_metadata-0, and defines those records.
//
// Applying records is deterministic, and an Image never changes once it is made. The package does no I/O, doesn't know
// the time and makes no decisions: the controller decides, and writes its decisions as records.
//
// Images share all that a change does not touch (package immutable), so it costs about the same in a cluster of any size.
//
// Connections use the image to look up a topic's partitions, their replicas and their configuration.
//
// Reading order: the files record*.go list every kind of record, with its author and its effect; codec.go
// shows its encoding; draft.go builds the next image from an image and records; image.go is what the other packages
// read.
package metadata
