package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Error is an error response of the cluster, or an error that this package reports in its place.
type Error struct {
	// Code and Name are Kafka's error code and its name, such as 3 and UNKNOWN_TOPIC_OR_PARTITION.
	Code int16
	Name string
	// Message says which operation failed, on what, and what to do about it.
	Message string
	// Retriable reports that the same request may succeed later. The client has already retried it until its timeout.
	Retriable bool
	// Unknown reports that the message of a failed publish may have been appended nevertheless, because a response
	// was lost. Publishing it again can duplicate it.
	Unknown bool

	deadlineExceeded bool // a context's deadline has passed
	exceedsPayload   bool // NATS does not carry the batch, whatever the configs are
}

func (e *Error) Error() string {
	text := e.Message
	if text == "" {
		text = "the cluster rejected the request"
	}
	if e.Unknown {
		text += "; it may have been appended"
	}
	return fmt.Sprintf("%s (%s)", text, e.Name)
}

// Is makes errors.Is(err, client.ErrUnknownTopic) true for every error with the same code. The error of a call that
// ran out of time is both ErrTimedOut and context.DeadlineExceeded.
func (e *Error) Is(target error) bool {
	if e.deadlineExceeded && target == context.DeadlineExceeded {
		return true
	}
	t, ok := target.(*Error)
	return ok && t.Code == e.Code
}

// Unwrap returns franz-go's error with the same code, so that errors.Is(err, kerr.X) works.
func (e *Error) Unwrap() error {
	if err, ok := kerr.ErrorForCode(e.Code).(*kerr.Error); ok {
		return err
	}
	return nil
}

// Errors that applications commonly check for. Errors with any other code of Kafka's may occur, too.
var (
	ErrUnknownTopic     = newError(kerr.UnknownTopicOrPartition)
	ErrTopicExists      = newError(kerr.TopicAlreadyExists)
	ErrTooLarge         = newError(kerr.MessageTooLarge)
	ErrTimedOut         = newError(kerr.RequestTimedOut)
	ErrUnknownGroup     = newError(kerr.GroupIDNotFound)
	ErrGroupNotEmpty    = newError(kerr.NonEmptyGroup)
	ErrNotAuthorized    = newError(kerr.TopicAuthorizationFailed)
	ErrUnknownMember    = newError(kerr.UnknownMemberID)
	ErrInvalidPartition = newError(kerr.InvalidPartitions)
	ErrOffsetOutOfRange = newError(kerr.OffsetOutOfRange)
	ErrInvalidConfig    = newError(kerr.InvalidConfig)
)

// ErrClosed is the error of calls on a client or publisher that is closed, and of messages that were still buffered
// when it was closed.
var ErrClosed = errors.New("the client is closed")

// ErrOption is the error of the first use of something that was created with invalid options.
var ErrOption = errors.New("invalid option")

func newError(k *kerr.Error) *Error {
	return &Error{Code: k.Code, Name: k.Message, Message: k.Description, Retriable: k.Retriable}
}

// errorf returns an error with Kafka's code and a message of this package.
func errorf(k *kerr.Error, format string, args ...any) *Error {
	return &Error{Code: k.Code, Name: k.Message, Message: fmt.Sprintf(format, args...), Retriable: k.Retriable}
}

// newTimeoutError returns the error of a call that got no response in time.
func newTimeoutError(operation string) error {
	e := errorf(kerr.RequestTimedOut, "%s: no response in time", operation)
	e.deadlineExceeded = true
	return e
}

// noCommonAssignor explains INCONSISTENT_GROUP_PROTOCOL, which comes without a message.
const noCommonAssignor = "the group's members have no assignor in common with this one, or are no consumers: join another group, or give " +
	"all members the same assignor; this client has cooperative-sticky, or range with the option Copartitioned, and Kafka's clients " +
	"choose theirs with partition.assignment.strategy"

// wrapError turns an error with a Kafka code into an *Error that says which operation failed. Other errors keep their
// type.
func wrapError(operation string, err error) error {
	if err == nil {
		return nil
	}
	var clientErr *Error
	if errors.As(err, &clientErr) || errors.Is(err, context.Canceled) || errors.Is(err, ErrClosed) {
		return err
	}
	if errors.Is(err, kgo.ErrClientClosed) {
		return ErrClosed
	}
	if errors.Is(err, kerr.InconsistentGroupProtocol) {
		return errorf(kerr.InconsistentGroupProtocol, "%s: %s", operation, noCommonAssignor)
	}
	var k *kerr.Error
	if errors.As(err, &k) {
		e := newError(k)
		e.Message = operation + ": " + err.Error()
		if k.Description != "" && err.Error() == k.Error() {
			e.Message = operation + ": " + k.Description
		}
		return e
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return newTimeoutError(operation)
	}
	if guess, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok { // its text blames TLS or SASL, which Connect has ruled out
		return fmt.Errorf("%s: the connection was closed without a response: %w", operation, guess.Unwrap())
	}
	return fmt.Errorf("%s: %w", operation, err)
}
