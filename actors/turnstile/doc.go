// Package turnstile keeps a crowd of goroutines out of Go's run queue.
//
// Go has no priorities, and lets each goroutine run for up to 10 ms. When one record wakes thousands of clients' goroutines, the readers
// and timers of the links between nodes wait behind all of them, for seconds, and the other nodes take this one for dead. A crowd that
// passes a turnstile before each short piece of work waits there instead, and only a few of it are runnable at a time.
//
// Nothing is held during the work, so that may block on a client or on memory. A semaphore could deadlock there.
package turnstile
