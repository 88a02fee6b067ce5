package protocol

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
)

// Failure is the payload of an error answer, which also has the header ErrorName:
//
//	{"error":{"code":6,"name":"NOT_LEADER_OR_FOLLOWER","message":"…","retriable":true}}
type Failure struct {
	Error *model.Error `json:"error"`
}

// ErrorPayload returns the Failure with an error. A message that quotes much of a request is cut, so that the response can be sent. It is
// repeated as "description", which is what JetStream's clients show of a failed publish.
func ErrorPayload(e *model.Error) []byte {
	short := struct {
		model.Error
		Description string `json:"description"`
	}{Error: *e}
	short.Message = e.Message[:min(len(e.Message), MaxPayload/16)] // JSON takes up to six bytes for one
	short.Description = short.Message
	text, _ := json.Marshal(map[string]any{"error": short}) // it has nothing that could fail
	return text
}

// ParseError decodes the payload of an answer with the header ErrorName. If that fails, it returns an
// UNKNOWN_SERVER_ERROR with the given name.
func ParseError(name string, payload []byte) *model.Error {
	var f Failure
	if err := json.Unmarshal(payload, &f); err != nil || f.Error == nil {
		return &model.Error{Code: kerr.UnknownServerError.Code, Name: name, Message: "the response is an error that this client can't read"}
	}
	return f.Error
}
