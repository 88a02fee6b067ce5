// Package search finds records in the partitions of a topic while a person waits: the newest first, or the oldest.
//
// A search reads its partitions in parallel, a batch or a few at a time, and keeps only what its filter selects. To begin at the end
// of a partition it reads backwards, in windows that grow. What it finds is passed on in the order of time, as far as that costs
// little waiting. It can end at any moment, and returns positions from which another search goes on without missing or
// repeating a record.
//
// Many searches share a Limits, which gives each principal a share of the searches and of the processors. What a search keeps, and what
// its batches expand to, counts in the node's memory budget. A record that is too large to keep is read again when it is passed on.
//
//	filter.go   conditions, and how people write them
//	reader.go   applies them to what a schema, or a format (format.go), makes of keys and values
//	leftout.go  counts the records to which they can't be applied
//	text.go     searches text in any case, also behind JSON's escapes (escape.go)
//	field.go    looks at fields of JSON, by their paths (path.go); compare.go, number.go and moment.go compare them
//	window.go   reads a part of a partition, and keeps what the filter selects
//	lane.go     searches one partition
//	search.go   merges the partitions
//
// # Comparisons
//
// A download without readable=true also applies conditions to the stored form that its file has, so it can select more records than the
// list.
//
// Many numbers begin like the id of a schema. So bytes with the size of the chosen number or UUID are read in that format, unless a header
// names their schema.
package search
