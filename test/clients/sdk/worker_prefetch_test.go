package sdk

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
)

// hasShareSessions reports whether workers have only Kafka's own protocol.
func (w *world) hasShareSessions() bool { return w.is("apache") || w.is("kafka-sessions") }

// untagged turns the question for model.WorkerTag into a tag that nobody knows.
type untagged struct{ net.Conn }

func dialUntagged(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	return untagged{c}, err
}

func (c untagged) Write(request []byte) (int, error) {
	question := append(binary.AppendUvarint([]byte{1}, model.WorkerTag), 0)
	if bytes.HasSuffix(request, question) && int16(binary.BigEndian.Uint16(request[4:])) == kmsg.ApiVersions.Int16() {
		request = bytes.Clone(request)
		request[len(request)-2]++
	}
	return c.Conn.Write(request)
}

func TestWorkersUseShareSessionsWhereTheClusterOffersNoMore(t *testing.T) {
	t.Parallel()
	url, number := "kafka://"+oneNode(t).Bootstrap()[0], new(atomic.Int64)
	dial := func(ctx context.Context, opts ...client.Option) (client.Client, error) {
		return client.Connect(ctx, url, append(opts, client.WithDialer(dialUntagged))...)
	}
	aboutWorkers := regexp.MustCompile(`^(workers |a handler's result|a stopped worker|a slow job|large jobs)`)
	for _, b := range behaviour {
		if aboutWorkers.MatchString(b.name) {
			t.Run("kafka-sessions/"+b.name, func(t *testing.T) { b.test(t, &world{T: t, dial: dial, number: number}) })
		}
	}
}

// mortal has the connections of a client, which a test can close as the death of its process would.
type mortal struct {
	mu    sync.Mutex
	conns []net.Conn
	dead  bool
}

func (m *mortal) dial(ctx context.Context, network, address string) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead {
		return nil, net.ErrClosed
	}
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		m.conns = append(m.conns, c)
	}
	return c, err
}

func (m *mortal) kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead = true
	for _, c := range m.conns {
		c.Close()
	}
}

// revive lets the client connect again, so that it stops without waiting for its timeout.
func (m *mortal) revive() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead = false
}

// The locks last longer than the test, so only the end of its connection can release the job of the killed worker.
func TestJobsBehindASlowOneKeepTheirAttemptsOverKafka(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"), cluster.Set("offsets.topic.num.partitions", "3"),
		cluster.Set("group.share.max.record.lock.duration.ms", "3600000"))
	w := &world{T: t, dial: dialer("kafka://" + nodes.Bootstrap()[0]), number: new(atomic.Int64)}
	w.subtests([]string{"stop", "kill"}, func(w *world, end string) {
		const quick, jobs = 300, 600
		c := w.connect()
		topic := w.queue(c, map[string]string{"share.record.lock.duration.ms": "3600000"})
		w.fill(c, topic, 0, nil, jobs)
		var process mortal
		var slow, rest journal
		doomed, err := w.dial(w.ctx(), client.WithDialer(process.dial), quiet)
		w.must(err)
		defer doomed.Close() // it fails after the kill
		first := w.start(func(program context.Context) error {
			return client.RunWorker(program, doomed, topic, []string{topic}, func(_ context.Context, job client.Job) error {
				if job.Offset >= quick {
					slow.add("%d", job.Offset)
					<-program.Done()
				}
				return nil
			})
		})
		w.awaitLines(&slow, 1)
		if end == "stop" {
			w.must(first.stop())
		}
		stop := w.work(topic, func(_ context.Context, job client.Job) error {
			if job.Offset >= quick {
				rest.add("%d#%d", job.Offset, job.DeliveryCount)
			}
			return nil
		})
		var want []string
		begun := slow.all()
		for offset := quick; offset < jobs; offset++ {
			if !slices.Contains(begun, fmt.Sprint(offset)) {
				want = append(want, fmt.Sprint(offset, "#1"))
			}
		}
		w.awaitLines(&rest, len(want))
		if end == "kill" {
			process.kill()
			want = slices.Sorted(slices.Values(append(want, begun[0]+"#2")))
			w.awaitLines(&rest, len(want))
			process.revive()
			_ = first.stop() // it can't acknowledge its job
		}
		w.must(stop())
		same(w.T, "the later jobs of the second worker", rest.sorted(), want)
	})
}

func manyLongReasonsAreAllAcknowledged(t *testing.T, w *world) {
	if w.hasShareSessions() {
		t.Skip("they carry no reasons")
	}
	t.Parallel()
	const jobs = 300
	c := w.connect(client.WithTimeout(patience), quiet)
	topic := w.queue(c, nil)
	w.fill(c, topic, 0, nil, jobs)
	var seen journal
	var together sync.WaitGroup
	together.Add(jobs)
	worker := w.start(func(ctx context.Context) error {
		return client.RunWorker(ctx, c, topic, []string{topic}, func(_ context.Context, job client.Job) error {
			together.Done()
			together.Wait()
			seen.add("%d", job.Offset)
			return client.Reject(errors.New(fmt.Sprint(job.Offset, strings.Repeat("<", 1000)))) // JSON takes six bytes for each
		}, client.WorkerConcurrency(jobs))
	})
	w.awaitLines(&seen, jobs)
	w.must(worker.stop())
}
