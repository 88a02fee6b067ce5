package conn

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// API is one Kafka API, as its caller implements it.
type API struct {
	Key  int16
	Name string // as it labels the metrics
	// Min and Max are the lowest and highest versions that Decode and Serve implement. OtherVersions handles requests in
	// any other version; if nil, they close the connection.
	Min, Max      int16
	OtherVersions *API
	// Pipelined allows a request to begin while earlier ones of its connection are in flight.
	Pipelined bool
	// MaxBytes is the maximum size of a frame, if Options.MaxRequestBytes allows that much.
	MaxBytes int
	// Measure returns the memory that a request needs beside its frame, in bytes, without decoding it. Decode is called once that
	// is reserved. Both get what follows the client id in a frame, and an error closes the connection. Measure may be nil.
	Measure func(version int16, body []byte) (int, error)
	Decode  func(version int16, body []byte) (kmsg.Request, error)
	// AnswerSize estimates how much memory an answer takes in bytes, if that can be much more than the request; else
	// nil. Such a call begins only when that is reserved, too.
	AnswerSize func(kmsg.Request) int
	// Serve starts to handle a call, on the connection's goroutine. It must not wait.
	Serve func(*Call)
}

// Table holds the implemented APIs by API key. It must not change while a server uses it.
type Table [MaxKeys]*API

// MaxKeys exceeds the highest API key in Kafka.
const MaxKeys = 128

// find returns the API that handles requests with this key and version, or nil.
func (t *Table) find(key, version int16) *API {
	if key < 0 || int(key) >= len(t) || t[key] == nil {
		return nil
	}
	if a := t[key]; version < a.Min || version > a.Max {
		return a.OtherVersions
	}
	return t[key]
}
