// Package model has the requests and responses of the broker's operations (gateway/broker), and the partitioner. Their JSON form is that
// of the NATS API (gateway/nats/protocol), so field names are promised to users. The package does no I/O, and the Go client may import it.
package model
