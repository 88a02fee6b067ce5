package rest

import (
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	deliveries "github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/strictjson"
)

// AckResults is the response to several acknowledgements that have all succeeded, so its list is empty. Otherwise an Error has the list.
type AckResults struct {
	Failed []FailedAck `json:"failed"`
}

// FailedAck is an acknowledgement that has failed, with what its own request would have got.
type FailedAck struct {
	Receipt string `json:"receipt"`
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// acknowledgeJob returns the handler for one outcome of the receipt in the path.
func acknowledgeJob(outcome string) func(*request) (any, error) {
	return func(q *request) (any, error) {
		if err := q.checkWorkerWithoutBody(); err != nil {
			return nil, err
		}
		ack := model.JobAck{Receipt: q.PathValue("receipt"), Outcome: outcome, Reason: q.URL.Query().Get("reason")}
		if q.URL.Query().Has("delay") {
			seconds, err := q.numberWithin("delay", 0, int(deliveries.MaxDelay.Seconds()))
			if err != nil {
				return nil, err
			}
			ack.DelayMillis = new(int64(seconds) * 1000)
		}
		errs, err := q.awaitAcks([]model.JobAck{ack})
		if err == nil && errs[0] != nil {
			err = ackErrorOf(errs[0], q.client)
		}
		return nil, err
	}
}

// acknowledgeJobs carries out the acknowledgements of the body. It is JSON whatever its type, so that curl needs no header.
func acknowledgeJobs(q *request) (any, error) {
	if err := q.checkWorker(); err != nil {
		return nil, err
	}
	text, err := q.body(plainCost)
	if err != nil {
		return nil, err
	}
	var body model.JobAcks
	if err := strictjson.Decode(text, &body); err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "invalid body: %v", err)
	}
	errs, err := q.awaitAcks(body.Acks)
	if err != nil {
		return nil, err
	}
	failed := []FailedAck{}
	for i, err := range errs {
		if err != nil {
			e := ackErrorOf(err, q.client)
			failed = append(failed, FailedAck{body.Acks[i].Receipt, e.Code, e.Message})
		}
	}
	if len(failed) > 0 {
		return nil, &Error{Code: failed[0].Code, Message: failed[0].Message, First: &failed[0], Failed: failed}
	}
	return AckResults{Failed: failed}, nil
}

// awaitAcks waits even if the client has gone: the broker's wait is bounded, and the request's memory counts until it is over.
func (q *request) awaitAcks(acks []model.JobAck) (errs []error, err error) {
	done := make(chan struct{})
	q.api.o.Broker().Shares().AcknowledgeReceipts(q.client, q.PathValue("group"), acks, func(each []error, whole error) {
		errs, err = each, whole
		close(done)
	})
	<-done
	return errs, err
}

func ackErrorOf(err error, from *auth.Client) *Error {
	if errors.Is(err, kerr.InvalidRecordState) {
		return fail(http.StatusConflict, "%s", model.ErrorOf(err).Message)
	}
	return errorOf(err, from)
}
