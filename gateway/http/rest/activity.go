package rest

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
)

// usage returns what counts for the request's connection, or nil.
func (q *request) usage() *activity.Connection {
	if q.api.o.Usage == nil {
		return nil
	}
	return q.api.o.Usage(q.Request)
}

// countPublished counts the records of a request as one batch.
func (q *request) countPublished(all []model.Published) {
	for i := range all {
		q.recordErr = cmp.Or(q.recordErr, all[i].Err)
	}
	usage := q.usage()
	usage.Carried(len(all))
	counters := usage.Counters()
	if counters == nil {
		return
	}
	topic, exists := q.api.o.Broker().Admin().Image().Topic(q.PathValue("topic"))
	batches := 1
	for i := range all {
		if exists && all[i].Err == nil {
			counters.Produced(msg.TopicPartition{Topic: topic.ID, Partition: all[i].Partition}, batches, 1)
			batches = 0
		}
	}
}

// countFailure counts a request that has failed, as a whole or for some of its records.
func (q *request) countFailure(err error) {
	err = cmp.Or(err, q.recordErr)
	if err == nil {
		return
	}
	counters := q.usage().Counters()
	counters.Add(activity.Errors, 1)
	if t, is := errors.AsType[*quota.Throttled](err); is {
		counters.Throttled(q.api.o.Clock.Now(), t.Pause)
	}
	if topic := q.PathValue("topic"); topic != "" && q.Method == http.MethodPost {
		q.api.o.Activity.Rejected(topic, 1, err)
	}
}
