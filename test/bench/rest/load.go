package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

const (
	topic = "bench"
	// clients is the number of requests in flight.
	clients = 16
	// value is that of each record.
	value = `{"customer":"ann","article":"apples","amount":12,"note":"handle with care, and deliver before noon"}`
)

// work is a request that is sent again and again.
type work struct {
	name, method, path, contentType, body string
	// identified gives each request an Idempotency-Key.
	identified bool
	// offsets is the number of records that a response must report, since a status of 200 may come with errors or without records.
	offsets int
}

// Title implements figures.Work.
func (w work) Title() string { return w.name }

var works = []work{
	{"publish 1 record", http.MethodPost, "/events/" + topic, "application/json", value, false, 1},
	{"publish 1 record with a key for idempotency", http.MethodPost, "/events/" + topic, "application/json", value, true, 1},
	{"publish 100 records", http.MethodPost, "/topics/" + topic, "application/vnd.kafka.json.v2+json",
		`{"records":[` + strings.Repeat(`{"value":`+value+`},`, 99) + `{"value":` + value + `}]}`, false, 100},
	{"fetch 1 record", http.MethodGet, "/events/" + topic + "?limit=1", "", "", false, 1},
	{"fetch 100 records", http.MethodGet, "/events/" + topic + "?limit=100", "", "", false, 100},
}

// createTopic creates a topic with one partition and 100 records, and returns its leader, counted from 0.
func createTopic(ctx context.Context, c *trio.Cluster) (leader int, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka...), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if _, err := franz.CreateTopic(ctx, cl, 1, trio.Nodes, nil, topic); err != nil {
		return 0, err
	}
	if err := trio.ProduceAll(ctx, cl, 100, func(int) *kgo.Record { return kgo.StringRecord(value) }); err != nil {
		return 0, err
	}
	err = trio.Await(ctx, "a leader", func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, topic)
		if err != nil {
			return err
		}
		p := topics[topic].Partitions[0]
		leader = int(p.Leader) - 1
		return errors.Join(topics.Error(), p.Err)
	})
	return leader, err
}

var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients, DisableCompression: true}}

// send sends requests to a node for span, and returns their number.
func (w work) send(ctx context.Context, node string, span time.Duration) (float64, error) {
	var requests atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, clients)
	for i := range clients {
		all.Go(func() {
			for began := time.Now(); errs[i] == nil && time.Since(began) < span; requests.Add(1) {
				errs[i] = w.request(ctx, node)
			}
		})
	}
	all.Wait()
	return float64(requests.Load()), errors.Join(errs...)
}

func (w work) request(ctx context.Context, node string) error {
	q, err := http.NewRequestWithContext(ctx, w.method, node+w.path, strings.NewReader(w.body))
	if err != nil {
		return err
	}
	if w.contentType != "" {
		q.Header.Set("Content-Type", w.contentType)
	}
	if w.identified {
		q.Header.Set("Idempotency-Key", rand.Text())
	}
	r, err := httpClient.Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	var body strings.Builder
	_, err = io.Copy(&body, r.Body)
	got := strings.Count(body.String(), `"offset":`) - strings.Count(body.String(), `"offset":null`)
	if err == nil && (r.StatusCode != http.StatusOK || got != w.offsets) {
		err = fmt.Errorf("%s %s: got status %d and %.200s, want %d offsets", w.method, w.path, r.StatusCode, &body, w.offsets)
	}
	return err
}
