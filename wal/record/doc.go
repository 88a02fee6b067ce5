// Package record encodes and decodes Kafka's record batches, magic 2. It reads their headers in place, checks them,
// writes offsets into them, builds them and iterates over their records.
//
// It never panics, whatever the input, and its memory use is limited. Uncompressed batches are read in place.
// Compressed ones are read through a window of 64 KiB, or of the size of the largest record if records are returned,
// plus the memory of the decoder (memory.go). A batch may not decompress to more than MaxDecompressed bytes. The
// package imports no other package of this module, has no global state and does no I/O. Its errors have the codes that
// Kafka defines for each fault of a batch, so that a producer gets them unchanged.
//
// Connections check each batch here before it becomes a message (Validate, Checker, KeylessRecords, Recompress). The
// partition writes offset, epoch and time (Stamp, StampAppendTime). Readers find offsets and times (Next,
// FirstAtOrAfter), and a few records of a large batch (Index). Imports convert the messages of magic 0 and 1 that old
// logs of Kafka have (Converter).
//
// Reading order: batch.go shows the format of a batch, record.go that of a record. validate.go and check.go have the
// checks for producers' batches.
package record
