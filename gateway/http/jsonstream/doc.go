// Package jsonstream writes the keys, values and headers of records as JSON through a small buffer. encoding/json holds a whole
// document in memory, which takes up to six times the size of a record, and a stored record can have 256 MiB.
package jsonstream
