// Package payload bounds what the JSON payload of a NATS request expands to, before it is decoded. Three bytes, "{},", become a
// struct, an error and an entry of the response. decode.go decodes it.
//
// A request never waits here. It may come from an HTTP request that holds the budget's overdraft, or be queued before one, and
// would then wait forever. So it is rejected with a retriable error while the budget has no room.
package payload
