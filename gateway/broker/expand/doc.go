// Package expand bounds the memory and time with which a node decodes stored batches for clients that want single records.
//
// A stored batch can expand to 256 MiB. Actors decode batches only as far as that is quick and the budget has room at once (Step).
// Other batches are decoded in the background, where they wait for memory (Large). model.FormatBatches needs neither, so HTTP
// requests, which use it, never wait for the budget a second time.
package expand
