// Package reset plans and commits new offsets for a consumer group or a share group over Kafka's protocol, for the command line and the
// console. A plan has all chosen partitions, or fails: to leave one out would reset only a part.
package reset
