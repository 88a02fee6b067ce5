package console

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
)

// rewordedError has another text than its cause.
type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }

// reworded replaces the text of a part of an error, and keeps what was wrapped around it.
func reworded(err, part error, text string, cause error) error {
	return rewordedError{strings.Replace(err.Error(), part.Error(), text, 1), cause}
}

// inOurWords takes the texts of the Kafka client out of an error, as they are written for programmers. Its code stays.
func inOurWords(err error) error {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		first := shards.Errs[0].Err
		err = reworded(err, shards, first.Error(), first)
	}
	if coded, ok := errors.AsType[*kerr.Error](err); ok && err != error(coded) {
		err = reworded(err, coded, coded.Description, err)
	}
	return err
}

// requestError is errorOf for the failure of a whole request. Only there does a timeout or an early end of data mean that a node is
// silent: the errors of decoders can look the same.
func requestError(err error, from *auth.Client) *Error {
	plain := inOurWords(err)
	_, ours := errors.AsType[*Error](plain)
	_, named := errors.AsType[inprocess.UnreachableError](plain)
	_, ended := errors.AsType[*kgo.ErrFirstReadEOF](plain)
	silent := ended || errors.Is(plain, context.DeadlineExceeded) || kgo.IsRetryableBrokerErr(plain)
	if silent && !ours && !named && msg.Code(plain) == kerr.UnknownServerError.Code {
		return fail(http.StatusServiceUnavailable, "Another node stopped responding during this request. Try again in a moment.")
	}
	return errorOf(err, from)
}

// trailingCode is how msg.Errorf ends a text. The schema registry's errors keep only the text.
var trailingCode = lazyregexp.New(` \([A-Z]+(_[A-Z]+)+\)$`)
