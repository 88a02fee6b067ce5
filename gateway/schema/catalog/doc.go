// Package catalog is the state of the schema registry: subjects with their versions, ids, compatibility levels and modes.
//
// It is pure. Apply takes the records of the topic _schemas in their order, and the methods of changes.go return the records
// that a change consists of, without making it: the change is made when Apply gets them back from the topic. Two nodes that
// have applied the same records are in the same state.
//
// The records are those of Confluent's registry (records.go), so a topic can be copied from there, and back. A catalog is not
// safe for concurrent changes. Applying a record parses no schema, and takes time in proportion to its size and to the versions
// that it changes.
package catalog
