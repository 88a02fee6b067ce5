package client

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/queue"
)

// queueBackend is what each protocol has for share groups.
type queueBackend interface {
	joinQueue(ctx context.Context, c *workerConfig) (workerSession, error)
	// groupConfigs returns those that were set for a group, without defaults.
	groupConfigs(ctx context.Context, operation, group string) (map[string]string, error)
	setGroupConfigs(ctx context.Context, operation, group string, configs map[string]string) error
}

// workerSession is the part of a worker that depends on the protocol. One take and one acknowledge may run at the same time.
type workerSession interface {
	// take waits a while for up to n jobs. When ctx ends it returns soon, but with the jobs that are locked for the worker by then.
	take(ctx context.Context, n int) ([]*heldJob, error)
	// acknowledge returns the error of each acknowledgement. They are sorted by topic, partition and offset.
	acknowledge(ctx context.Context, acks []jobAck) []error
	leave(ctx context.Context) error
	// isKafka reports whether the limits that RunWorker lists apply. Such a session repeats acknowledgements itself, and may exceed n.
	isKafka() bool
}

// jobsPerRequest is the most that a node accepts in one take, and in one acknowledgement.
const jobsPerRequest = 1000

// heldJob is a job from its delivery until it is acknowledged or lost.
type heldJob struct {
	Job
	// lock is how long a lock lasts. A session may set expires, if the lock began before take returned.
	lock    time.Duration
	expires time.Time
	// A job has the record of franz-go's share consumer, or else the name under which the worker has taken it.
	record *kgo.Record
	worker string

	// retry is set for a job that was delivered before. It is a suspect unless workers have released it each time: it may have crashed
	// one, or have lost an attempt beside a job that did.
	retry, released bool

	session *membership
	// take numbers the take that it came with. The locks of one take end together.
	take  int64
	taken time.Time
	// renewAt is zero while a renewal is in flight, and after one was rejected.
	renewAt time.Time
	// cancel ends the context of its handler. It is nil unless that runs.
	cancel context.CancelCauseFunc
	// lost is set when its lock is known to have ended, and settled when it needs no more renewals.
	lost, settled bool
}

type jobID struct {
	TopicPartition
	offset int64
}

func (j *heldJob) id() jobID { return jobID{TopicPartition{j.Topic, j.Partition}, j.Offset} }

// jobAck is an acknowledgement of one job.
type jobAck struct {
	job *heldJob
	queue.Ack
	// deadline is when the worker stops repeating it. One that is repeated may have been applied already.
	deadline time.Time
	repeated bool
}

func newJobAck(j *heldJob, outcome queue.Outcome) jobAck {
	return jobAck{job: j, Ack: queue.Ack{First: j.Offset, Last: j.Offset, Outcome: outcome}}
}
