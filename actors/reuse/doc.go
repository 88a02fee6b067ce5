// Package reuse keeps memory that is no longer used for others who need about as much, instead of leaving it to the
// garbage collector. Connections keep the buffers of requests and answers here, and partitions the frames of their logs.
//
// There are few sizes, so that memory fits again: four for each doubling, from 1 KiB to 4 MiB, that is 1024, 1280, 1536,
// 1792, 2048 and so on. At most a fifth of the memory is unused, a tenth on average.
package reuse
