// Package avro compares the schema registry's Avro with Avro's Java library, on generated schemas: which ones are valid, which pairs are
// compatible, and whether a schema is recognized as Java prints it. It is a long test (test/long).
package avro
