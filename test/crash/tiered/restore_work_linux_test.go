//go:build e2e

package tiered

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// The pipeline copies each number of the topic inputs to the tiered topic outputs, and to the compacted topic table, under its last digit.

const jobs = 10

func (s *shop) options(more ...kgo.Opt) []kgo.Opt {
	more = append(more, kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	return append(more, kgo.SeedBrokers(s.kafka...), kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha256Mechanism()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond))
}

func (s *shop) connect(more ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(s.options(more...)...)
	must(s.T, err)
	s.Cleanup(cl.Close)
	return cl
}

func (s *shop) setUp() {
	s.call("admin", "GET /readyz", "", "status 200")
	cl := s.connect()
	for topic, configs := range map[string]map[string]*string{
		"inputs": nil, "jobs": nil,
		"reminders": {"troupe.delay.source": new("staged")}, "staged": {"troupe.delay.target": new("reminders")},
		"outputs": {"remote.storage.enable": new("true"), "segment.ms": new("1000"), "local.retention.ms": new("1")},
		"table":   {"cleanup.policy": new("compact"), "segment.ms": new("500"), "min.cleanable.dirty.ratio": new("0.01")},
	} {
		poll.NoError(s.T, func() error {
			if _, err := kadm.NewClient(cl).CreateTopic(s.Context(), 1, 3, configs, topic); !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
			return nil
		})
	}
	s.run("acl add bob read --topic outputs", "bob")
	s.run("group alter workers --set share.auto.offset.reset=earliest", "workers")
	s.call("admin", "POST /subjects/early/versions", `{"schema":"\"string\""}`, `"id":1`)
	for job := range jobs {
		must(s.T, cl.ProduceSync(s.Context(), &kgo.Record{Topic: "jobs", Value: fmt.Append(nil, job)}).FirstErr())
	}
}

// work is the producer of inputs and the pipeline.
type work struct {
	*shop
	inputs, commits atomic.Int32
	stop            func()
}

func (s *shop) background(tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				task(ctx)
			}
		})
	}
	s.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

func (s *shop) startWork() *work {
	w, producer := &work{shop: s}, s.connect()
	w.stop = s.background(w.process, func(ctx context.Context) {
		defer context.AfterFunc(ctx, producer.Close)() // a record in flight outlasts its context
		if producer.ProduceSync(ctx, &kgo.Record{Topic: "inputs", Value: fmt.Append(nil, w.inputs.Load())}).FirstErr() == nil {
			w.inputs.Add(1)
		}
	})
	return w
}

func (w *work) awaitProgress() { awaitCount(w.T, "commits", &w.commits, w.commits.Load()+5) }

// process runs the pipeline until its first error. It aborts every fifth transaction.
func (w *work) process(ctx context.Context) {
	session, err := franz.NewGroupTransactSession(w.options(kgo.WithContext(ctx), kgo.TransactionalID("pipeline"),
		kgo.ConsumerGroup("pipeline"), kgo.InstanceID("only"), kgo.ConsumeTopics("inputs"), kgo.TransactionTimeout(20*time.Second),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(6*time.Second))...)
	if err != nil {
		w.Error(err)
		return
	}
	defer session.Close()
	_, _, err = session.Client().ProducerID(ctx) // ends the previous transaction, which the group's offsets wait for
	for round := 1; err == nil; round++ {
		fetches := session.PollFetches(ctx)
		if fetches.Err() != nil || session.Begin() != nil {
			return
		}
		var failed atomic.Bool
		for r := range fetches.RecordsAll() {
			for _, topic := range []string{"outputs", "table"} {
				session.Produce(ctx, &kgo.Record{Topic: topic, Key: r.Value[len(r.Value)-1:], Value: r.Value},
					func(_ *kgo.Record, err error) { failed.CompareAndSwap(false, err != nil) })
			}
		}
		if session.Client().Flush(ctx) != nil || failed.Load() {
			return
		}
		var committed bool
		if committed, err = session.End(ctx, round%5 != 0); committed {
			w.commits.Add(1)
		}
	}
}

const lastValue = "last"

// read returns the committed values of a topic up to lastValue.
func (s *shop) read(topic string) (values []string) {
	cl := s.connect(kgo.ConsumeTopics(topic))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(s.Context(), hangAfter)
	defer cancel()
	for !slices.Contains(values, lastValue) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
		if ctx.Err() != nil {
			s.Fatalf("%s: got %q, want %q, too", topic, values, lastValue)
		}
	}
	return values
}

// finishPipeline has all inputs processed, and returns them.
func (s *shop) finishPipeline(acknowledged int) []string {
	must(s.T, s.connect().ProduceSync(s.Context(), &kgo.Record{Topic: "inputs", Value: []byte(lastValue)}).FirstErr())
	inputs := s.read("inputs")
	for n := range acknowledged {
		if !slices.Contains(inputs, strconv.Itoa(n)) {
			s.Fatalf("got the inputs %q, want all below %d", inputs, acknowledged)
		}
	}
	defer s.background((&work{shop: s}).process)()
	s.read("outputs")
	return inputs
}

func (s *shop) checkOutputs(inputs []string) {
	if got := s.read("outputs"); !slices.Equal(got, inputs) {
		s.Fatalf("got the outputs %q, want %q", got, inputs)
	}
	latest := func(values []string) map[byte]string {
		table := map[byte]string{}
		for _, v := range values {
			table[v[len(v)-1]] = v
		}
		return table
	}
	rows := s.read("table")
	if got, want := latest(rows), latest(inputs); !maps.Equal(got, want) {
		s.Fatalf("got the table %q, want %q", got, want)
	}
	s.Logf("%d inputs have one output each, and the table has %d records", len(inputs), len(rows))
}

// finishJobs accepts a number of the jobs that are chosen, and returns them. It keeps the others locked.
func (s *shop) finishJobs(chosen func(job int) bool, count int) (finished []int) {
	poll.NoError(s.T, func() error {
		var taken struct {
			Jobs []struct {
				Offset  int
				Receipt string
			}
		}
		must(s.T, json.Unmarshal(s.call("admin", "POST /queues/workers/take/jobs?limit=10&wait=1", "", "status 200"), &taken))
		for _, j := range taken.Jobs {
			if chosen(j.Offset) {
				s.call("admin", "POST /queues/workers/accept/"+j.Receipt, "", "status 20")
				finished = append(finished, j.Offset)
			}
		}
		if len(finished) < count {
			return fmt.Errorf("got the jobs %v, want %d", finished, count)
		}
		return nil
	})
	return finished
}

func (s *shop) checkJobs(finished []int) {
	rest := s.finishJobs(func(int) bool { return true }, jobs-len(finished))
	if slices.ContainsFunc(rest, func(job int) bool { return slices.Contains(finished, job) }) {
		s.Fatalf("got the jobs %v, want none of %v", rest, finished)
	}
}

func (s *shop) stage(value string) {
	r := &kgo.Record{Topic: "staged", Key: []byte(value), Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: "troupe-delay-ms", Value: []byte("1")}}}
	must(s.T, s.connect().ProduceSync(s.Context(), r).FirstErr())
}

// stageOverdue leaves a delivered record, and one that is due and held.
func (s *shop) stageOverdue() {
	s.stage("delivered")
	s.run("consume reminders --read-committed --count 1", "delivered")
	s.run("cluster config --set delayed.delivery.enable=false", "altered")
	s.stage("overdue")
}

func (s *shop) checkDelays() {
	s.stage(lastValue)
	s.call("admin", "GET /topics/reminders/delayed", "", `"key":"overdue"`)
	s.run("cluster config --set delayed.delivery.enable=true", "altered")
	if got, want := s.read("reminders"), []string{"delivered", "overdue", lastValue}; !slices.Equal(got, want) {
		s.Fatalf("got the reminders %q, want %q", got, want)
	}
}

func (s *shop) checkAccessAndSchemas() {
	s.call("bob", "GET /admin/partitions/outputs/0", "", "status 200")
	s.call("bob", "GET /admin/partitions/inputs/0", "", "status 403")
	s.call("admin", "GET /schemas/ids/1", "", "string")
	s.call("admin", "POST /subjects/late/versions", `{"schema":"\"long\""}`, `"id":100001`)
}
