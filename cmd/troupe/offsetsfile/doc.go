// Package offsetsfile reads the table of offsets for `troupe group reset --from-file`, as Kafka's tools export it and as
// spreadsheets save it. A row that could have two meanings is an error with its line number.
package offsetsfile
