package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/wal/record"
)

// manyClients measures connections that each send one record per second, with acks=all. They are bare sockets, because as many
// complete clients would use more CPU than the broker.
func manyClients(clients int, span time.Duration) measurement {
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		l := load{contender: c, topic: fmt.Sprint("clients-", round), size: 100}
		if err := l.create(ctx, partitions, nil); err != nil {
			return err
		}
		sockets := make([]*socket, clients)
		for i := range sockets {
			s, err := dial(c.bootstrap)
			if err != nil {
				return err
			}
			defer s.Close()
			s.request = l.singleRecord(int32(i % partitions))
			sockets[i] = s
		}
		work := paced{clients, time.Second, func(_ context.Context, i int) error { return sockets[i].produce() }}
		latency, u, n, err := work.measure(ctx, l, span)
		if err != nil {
			return err
		}
		label := fmt.Sprintf("%d clients with 1 record/s each, ", clients)
		t.Add(label+"broker CPU µs per record", c.name, u.cpu*1e6/float64(n))
		t.Add(label+"p50 ms", c.name, latency.p50)
		t.Add(label+"p99 ms", c.name, latency.p99)
		return l.remove(ctx)
	})
}

// singleRecord returns a request that can be repeated, as its producer is not idempotent.
func (l load) singleRecord(partition int32) []byte {
	return l.produceRequest(record.Build([]record.Record{{Value: noise(l.size)}}, time.Now()), partition)
}

// produceRequest returns a request with a copy of the batch for each partition.
func (l load) produceRequest(batch record.Batch, partitions ...int32) []byte {
	topic := kmsg.ProduceRequestTopic{Topic: l.topic}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis, req.Topics = producedVersion, -1, 30_000, []kmsg.ProduceRequestTopic{topic}
	return formatter.AppendRequest(nil, req, 1)
}

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))

// producedVersion is the last version of Produce that names topics, so that clients need not know their ids.
const producedVersion = 12

// socket is a producer that repeats one request on one connection.
type socket struct {
	net.Conn
	request, answer []byte
}

func dial(bootstrap string) (*socket, error) {
	conn, err := net.DialTimeout("tcp", bootstrap, 10*time.Second)
	if err != nil {
		return nil, err
	}
	return &socket{Conn: conn}, nil
}

// produce sends the request and waits for the answer. A new topic's leader may not be ready yet, so it tries again for a while.
func (s *socket) produce() error {
	for begun := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := s.exchange()
		if !kerr.IsRetriable(err) || time.Since(begun) > 10*time.Second {
			return err
		}
	}
}

func (s *socket) exchange() error {
	if _, err := s.Write(s.request); err != nil {
		return err
	}
	resp := kmsg.ProduceResponse{Version: producedVersion}
	if err := s.receive(&resp); err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// receive reads the next response, of a flexible version. Its records are valid until the next call.
func (s *socket) receive(resp kmsg.Response) error {
	var size [4]byte
	if _, err := io.ReadFull(s, size[:]); err != nil {
		return err
	}
	n := int(binary.BigEndian.Uint32(size[:]))
	s.answer = slices.Grow(s.answer[:0], n)[:n]
	if _, err := io.ReadFull(s, s.answer); err != nil {
		return err
	}
	return resp.ReadFrom(s.answer[5:]) // after the correlation id and no tagged fields
}
