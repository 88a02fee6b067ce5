package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// takeWait is how long a take waits at the node.
const takeWait = 10 * time.Second

// natsWorker implements workerSession over NATS.
type natsWorker struct {
	*workerConfig
	backend *natsBackend
	name    string
}

func (b *natsBackend) joinQueue(_ context.Context, c *workerConfig) (workerSession, error) {
	return &natsWorker{c, b, rand.Text()[:16]}, nil
}

func (b *natsBackend) groupConfigs(ctx context.Context, operation, group string) (map[string]string, error) {
	var response model.GroupConfigs
	err := b.request(ctx, operation, protocol.AdminSubject(protocol.DescribeGroupConfigs), model.NamedGroup{Group: group}, &response)
	return response.Configs, err
}

func (b *natsBackend) setGroupConfigs(ctx context.Context, operation, group string, configs map[string]string) error {
	return b.request(ctx, operation, protocol.AdminSubject(protocol.AlterGroupConfigs), model.AlteredGroup{Group: group, Set: configs},
		&struct{}{})
}

func (s *natsWorker) isKafka() bool { return false }

func (s *natsWorker) take(ctx context.Context, n int) ([]*heldJob, error) {
	messages, err := s.requestJobs(ctx, n)
	jobs, errDecoding := decodeJobs(messages, s.name)
	if refused := s.backend.refusal(); err != nil && refused != nil {
		return jobs, refused
	}
	return jobs, wrapNATSError(s.operation(), errors.Join(err, errDecoding))
}

// requestJobs returns the messages with records, also if the response is incomplete. Each request has a subscription of its own: once
// that has ended, the node returns what it would have sent.
func (s *natsWorker) requestJobs(stop context.Context, n int) (messages []*nats.Msg, _ error) {
	b := s.backend
	connected, end := b.whileConnected(context.Background())
	defer end()
	ctx, cancel := b.withResponseTimeout(connected, takeWait, b.cfg.timeout)
	defer cancel()
	sub, err := b.nc.SubscribeSync(b.nc.NewInbox())
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe() // fails if the connection is closed, which has ended the subscription as well
	request, _ := json.Marshal(model.TakeRequest{Worker: s.name, Topics: s.topics, MaxRecords: n,
		WaitMillis: int32(takeWait.Milliseconds()), Format: model.FormatBatches})
	if err := errors.Join(sub.SetPendingLimits(-1, -1),
		b.nc.PublishRequest(protocol.GroupSubject(s.group, protocol.VerbTake), sub.Subject, request)); err != nil {
		return nil, linkError(ctx, err)
	}
	defer context.AfterFunc(stop, func() {
		request, _ := json.Marshal(model.WorkerRequest{Worker: s.name})
		if b.nc.Publish(protocol.GroupSubject(s.group, protocol.VerbCancelTake), request) != nil {
			cancel()
		}
	})()
	for {
		switch m, err := sub.NextMsgWithContext(ctx); {
		case err != nil:
			return messages, linkError(ctx, err)
		case m.Header.Get(protocol.ErrorName) != "":
			return messages, protocol.ParseError(m.Header.Get(protocol.ErrorName), m.Data)
		case m.Header.Get(protocol.StatusHeader) != "":
			return messages, nil
		default:
			messages = append(messages, m)
		}
	}
}

// decodeJobs returns the jobs of those partitions that have arrived whole. The locks of the others expire.
func decodeJobs(messages []*nats.Msg, worker string) (jobs []*heldJob, failure error) {
	first := 0
	for i, m := range messages {
		if m.Header.Get(protocol.ContinuesHeader) == "" {
			decoded, err := decodePartitionJobs(messages[first:i+1], worker)
			jobs, failure, first = append(jobs, decoded...), errors.Join(failure, err), i+1
		}
	}
	return jobs, failure
}

func decodePartitionJobs(parts []*nats.Msg, worker string) ([]*heldJob, error) {
	runs, errRuns := decodeRuns(parts)
	acquired, errAcquired := protocol.ParseAcquired(parts[0].Header.Get(protocol.AcquiredHeader))
	lock, errLock := strconv.Atoi(parts[0].Header.Get(protocol.LockHeader))
	if err := errors.Join(errRuns, errAcquired, errLock); err != nil {
		return nil, fmt.Errorf("invalid response: %w", err)
	}
	released := parts[0].Header.Get(protocol.ReleasedHeader) != ""
	return acquiredJobs(runs[0], acquired, released, time.Duration(lock)*time.Millisecond, worker)
}

func (s *natsWorker) acknowledge(ctx context.Context, acks []jobAck) []error {
	request, starts := receiptsOf(acks)
	results, err := s.request(ctx, protocol.VerbAck, request)
	return receiptErrors(len(acks), starts, results, err)
}

func (s *natsWorker) leave(ctx context.Context) error {
	_, err := s.request(ctx, protocol.VerbLeaveQueue, model.WorkerRequest{Worker: s.name})
	return err
}

// request sends a request once. The error is that of the whole request.
func (s *natsWorker) request(ctx context.Context, verb string, request any) (results model.AckResults, _ error) {
	ctx, end := s.backend.whileConnected(ctx)
	defer end()
	payload, _ := json.Marshal(request) // it has only plain values
	m, err := s.backend.nc.RequestWithContext(ctx, protocol.GroupSubject(s.group, verb), payload)
	if err == nil {
		if err = json.Unmarshal(m.Data, &results); err == nil && results.Error != nil && len(results.Failed) == 0 {
			err = results.Error
		}
	}
	return results, wrapNATSError("sending "+verb, linkError(ctx, err))
}
