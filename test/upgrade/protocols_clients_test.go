//go:build e2e

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/client"
)

// The Go client is an idempotent producer in both protocols.
func (w *workload) publishKafka(ctx context.Context, s *session) error {
	return w.publishAt(ctx, s, w.nodes[s.node].kafka)
}

func (w *workload) publishNATS(ctx context.Context, s *session) error {
	return w.publishAt(ctx, s, w.nodes[s.node].nats)
}

func (w *workload) publishAt(ctx context.Context, s *session, address string) error {
	c, err := client.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	p := c.Publisher()
	return w.publish(ctx, s, orders, func(value string) error {
		_, err := p.Publish(ctx, client.Message{Topic: orders, Key: []byte(strconv.Quote(value)), Value: []byte(strconv.Quote(value))})
		return err
	})
}

func (w *workload) joinKafka(ctx context.Context, s *session) error {
	return w.join(ctx, s, "kafka-group", w.nodes[s.node].kafka)
}

func (w *workload) joinNATS(ctx context.Context, s *session) error {
	return w.join(ctx, s, "nats-group", w.nodes[s.node].nats)
}

func (w *workload) join(ctx context.Context, s *session, group, address string) error {
	c, err := client.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	member := c.Group(group, []string{orders}, client.SessionTimeout(10*time.Second))
	return member.Run(ctx, func(_ context.Context, m client.Message) error {
		w.receive(s, group, strings.Trim(string(m.Value), `"`))
		return nil
	})
}

// place is where a record was stored.
type place struct{ Partition, Offset int64 }

// publishTwice sends each record with an id until the session's node has acknowledged it, and then again to the next node, which may
// be of the other release.
func (w *workload) publishTwice(ctx context.Context, s *session, send func(node int, id, value string) (place, error)) error {
	return w.publish(ctx, s, orders, func(value string) error {
		id, _, _ := strings.Cut(value, " ")
		first, err := send(s.node, id, value)
		for ; err != nil; first, err = send(s.node, id, value) {
			if s.lastError.Store(err.Error()); ctx.Err() != nil {
				return err
			}
			time.Sleep(100 * time.Millisecond)
		}
		if again, err := send((s.node+1)%len(w.nodes), id, value); err == nil && again != first {
			w.Errorf("%q was repeated at the next node: got %+v, want %+v as at first", value, again, first)
		}
		return nil
	})
}

func (w *workload) publishNATSWithIDs(ctx context.Context, s *session) error {
	var conns []*nats.Conn
	for _, n := range w.nodes {
		c, err := nats.Connect(n.nats, nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond), nats.ReconnectBufSize(-1),
			nats.Timeout(time.Minute))
		if err != nil {
			return err
		}
		defer c.Close()
		conns = append(conns, c)
	}
	return w.publishTwice(ctx, s, func(node int, id, value string) (at place, err error) {
		m := &nats.Msg{Subject: "troupe." + orders, Header: nats.Header{nats.MsgIdHdr: {id}}, Data: []byte(strconv.Quote(value))}
		r, err := conns[node].RequestMsg(m, 5*time.Second)
		if err != nil {
			return at, err
		}
		if r.Header.Get("Troupe-Error") != "" {
			return at, fmt.Errorf("publishing: %s", r.Data)
		}
		err = json.Unmarshal(r.Data, &at)
		return at, err
	})
}

// A request without a key is not repeated, as its outcome may be unknown.
func (w *workload) publishREST(ctx context.Context, s *session) error {
	return w.publish(ctx, s, orders, func(value string) error {
		return call(ctx, http.MethodPost, w.nodes[s.node].http+"/events/"+orders+"?key="+url.QueryEscape(value), strconv.Quote(value), nil)
	})
}

func (w *workload) publishRESTWithKeys(ctx context.Context, s *session) error {
	return w.publishTwice(ctx, s, func(node int, id, value string) (at place, err error) {
		err = call(ctx, http.MethodPost, w.nodes[node].http+"/events/"+orders, strconv.Quote(value), &at, "Idempotency-Key", id)
		return at, err
	})
}

// fetchREST keeps its position through all errors, so it must get each record of the topic once.
func (w *workload) fetchREST(ctx context.Context, s *session) error {
	for query := ""; ctx.Err() == nil; time.Sleep(workPause) {
		var page struct {
			Events []struct{ Value string }
			After  string
		}
		if err := call(ctx, http.MethodGet, w.nodes[s.node].http+"/events/"+orders+"?limit=1000&wait=1"+query, "", &page); err != nil {
			s.lastError.Store(err.Error())
			continue
		}
		query = "&after=" + page.After
		for _, e := range page.Events {
			if got := w.receive(s, s.name, e.Value); got > 1 {
				w.Errorf("the %s got %q %d times, want once", s.name, e.Value, got)
			}
		}
	}
	return nil
}

// joinREST creates a consumer, which is lost with its node.
func (w *workload) joinREST(ctx context.Context, s *session) error {
	const group, v2 = "rest-group", "application/vnd.kafka.v2+json"
	var created struct {
		URI string `json:"base_uri"`
	}
	settings := `{"format": "json", "auto.offset.reset": "earliest"}`
	if err := call(ctx, http.MethodPost, w.nodes[s.node].http+"/consumers/"+group, settings, &created, "Content-Type", v2); err != nil {
		return err
	}
	defer func() { _ = call(w.Context(), http.MethodDelete, created.URI, "", nil, "Content-Type", v2) }()
	err := call(ctx, http.MethodPost, created.URI+"/subscription", `{"topics": ["`+orders+`"]}`, nil, "Content-Type", v2)
	for ; err == nil; time.Sleep(workPause) {
		var records []struct{ Value string }
		err = call(ctx, http.MethodGet, created.URI+"/records?timeout=500", "", &records, "Accept", "application/vnd.kafka.json.v2+json")
		for _, r := range records {
			w.receive(s, group, r.Value)
		}
	}
	return err
}

// registerSchemas registers schemas that differ in their names.
func (w *workload) registerSchemas(ctx context.Context, s *session) error {
	for ; ctx.Err() == nil; time.Sleep(workPause) {
		name := fmt.Sprint("Schema", w.values.Add(1))
		schema := fmt.Sprintf(`{"type":"record","name":%q,"fields":[]}`, name)
		var registered struct{ ID int }
		body := fmt.Sprintf(`{"schema":%q}`, schema)
		if err := call(ctx, http.MethodPost, w.nodes[s.node].http+"/subjects/"+name+"/versions", body, &registered); err != nil {
			return err
		}
		w.mu.Lock()
		if other, taken := w.schemas[registered.ID]; taken {
			w.Errorf("%s got the id %d of %s, want one of its own", schema, registered.ID, other)
		}
		w.schemas[registered.ID] = schema
		w.mu.Unlock()
		s.successes.Add(1)
	}
	return nil
}

// checkSchemas looks up all registered schemas at all nodes. The writers must have stopped.
func (w *workload) checkSchemas() {
	for id, want := range w.schemas {
		for _, n := range w.nodes {
			var got struct{ Schema string }
			err := call(w.Context(), http.MethodGet, fmt.Sprint(n.http, "/schemas/ids/", id), "", &got)
			if err != nil || got.Schema != want {
				w.Errorf("schema %d at %s: got %s, %v; want %s", id, n.http, got.Schema, err, want)
			}
		}
	}
	w.Logf("%d schemas were registered", len(w.schemas))
}

// call sends an HTTP request with headers, which are pairs of a name and a value, and decodes the response unless that is nil.
func call(ctx context.Context, method, address, body string, response any, headers ...string) error {
	q, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: status %d, %s, %v", method, address, r.StatusCode, text, err)
	}
	if response == nil {
		return nil
	}
	return json.Unmarshal(text, response)
}
