package model

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// Error is an error as NATS and HTTP clients receive it. The response to an administration request may have one per item.
type Error struct {
	// Code is Kafka's error code, or -1 if none fits.
	Code int16 `json:"code"`
	// Name is Kafka's name for the code.
	Name string `json:"name"`
	// Message says what failed, for which resource, and what to do about it.
	Message string `json:"message"`
	// Retriable means that the same request may succeed later. Message says whether this one took effect.
	Retriable bool `json:"retriable"`
	// CurrentOffset is set for the conflict of a conditional write: the partition's end offset, or the offset of the key's latest record,
	// or -1 if the key is absent.
	CurrentOffset *int64 `json:"current_offset,omitempty"`
}

func (e *Error) Error() string { return e.Message + " (" + e.Name + ")" }

// Unwrap makes errors.Is(err, kerr.NotLeaderForPartition) and the like work.
func (e *Error) Unwrap() error { return kerr.TypedErrorForCode(e.Code) }

// ErrorOf converts err to the format that clients receive. It returns nil for nil.
func ErrorOf(err error) *Error {
	if err == nil {
		return nil
	}
	if own := (*Error)(nil); errors.As(err, &own) {
		return own
	}
	k := kerr.TypedErrorForCode(msg.Code(err))
	message := strings.TrimSuffix(err.Error(), " ("+k.Message+")")
	if err == error(k) {
		message = k.Description
	}
	return &Error{Code: k.Code, Name: nameOf(k), Message: message, Retriable: k.Retriable, CurrentOffset: CurrentOffset(k.Code, message)}
}

// InPartition puts the operation, such as "reading", and the partition in front of an error's message. It keeps the code, and returns nil
// for nil. It leaves an error that names the partition already, or is about the whole topic. Only the text can show that, since errors
// come from other nodes, too.
func InPartition(doing, topic string, partition int32, err error) error {
	if err == nil {
		return nil
	}
	text, at := err.Error(), fmt.Sprintf("%d of %s", partition, topic)
	named := strings.Contains(text, "partition "+at) || strings.Contains(text, "-"+at) // a replica puts the topic's id before the number
	if named || strings.HasPrefix(text, doing+" "+topic+":") {
		return err
	}
	prefix := doing + " partition " + at + ": "
	if own, ok := errors.AsType[*Error](err); ok { // ErrorOf would drop a wrapper
		e := *own
		e.Message = prefix + e.Message
		return &e
	}
	return fmt.Errorf("%s%w", prefix, err)
}

// nameOf returns Kafka's name for an error. It uses the name from KIP-392 where kerr still has the older one.
func nameOf(k *kerr.Error) string {
	if k == kerr.NotLeaderForPartition {
		return "NOT_LEADER_OR_FOLLOWER"
	}
	return k.Message
}
