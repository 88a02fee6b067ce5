// Package reuse keeps memory that is no longer used for others who need about as much, instead of leaving it to the
// garbage collector. Connections keep the buffers of requests and answers here, and partitions the frames of their logs.
//
// There are few sizes, so that memory fits again: four for each doubling, from 1 KiB to 4 MiB, that is 1024, 1280, 1536,
// 1792, 2048 and so on. Of new memory at most a fifth is unused. Memory that is already there is also used for requests that
// are up to two sizes smaller, which leaves less than half of it unused.
package reuse
