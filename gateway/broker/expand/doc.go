// Package expand bounds the memory and time with which a node decodes stored batches, for clients that want single records and for
// its own work.
//
// A stored batch can expand to 256 MiB. Actors decode batches only as far as that is quick and the budget has room at once (Step).
// Other batches are decoded in the background, where they wait for memory (Large). model.FormatBatches needs neither, so HTTP
// requests, which use it, never wait for the budget a second time.
//
// Work without a request reserves from the same budget, as the principal Background: with a Task if it may block, and with a Turn if not.
// It holds that memory only while it decodes, never while it waits for a partition or another node.
package expand
