package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/wal/record"
)

// serve starts a server that allows readTimeout for receiving a request, with the consumer c of group g.
func serve(t *testing.T, readTimeout time.Duration) (*httptest.Server, *consumer) {
	t.Helper()
	ann, records := &auth.Client{Principal: auth.Anonymous}, &broker.Broker{}
	a := New(Options{Clock: clock.System(), Log: zerolog.Nop(), Broker: func() *broker.Broker { return records },
		Client: func(*http.Request) *auth.Client { return ann }})
	c := &consumer{id: consumerName{"g", "c"}, client: ann, busy: make(chan struct{}, 1), read: map[Place]int64{}}
	if err := a.consumers.add(c); err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(a)
	s.Config.ReadTimeout = readTimeout
	s.Start()
	t.Cleanup(s.Close)
	return s, c
}

func TestClientsThatNeverSendTheirBodyAreDisconnected(t *testing.T) {
	s, _ := serve(t, time.Second)
	for _, path := range []string{"/consumers/g/instances/c/records", "/events/t"} {
		c, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: node\r\nContent-Length: 10\r\n\r\n", path); err != nil {
			t.Fatal(err)
		}
		answer, err := io.ReadAll(c)
		if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 400 ") {
			t.Errorf("%s: got %q and %v, want an answer and the end of the connection", path, answer, err)
		}
	}
}

// A consumer may wait for records for longer than a client may take to send a request, and then only can be deleted.
func TestRequestsThatHaveArrivedMayWait(t *testing.T) {
	s, _ := serve(t, time.Minute)
	w := &deadlines{ResponseRecorder: httptest.NewRecorder(), read: time.Now()}
	s.Config.Handler.ServeHTTP(w, httptest.NewRequest("DELETE", "/consumers/g/instances/c", nil))
	if w.Code != http.StatusNoContent || !w.read.IsZero() {
		t.Errorf("got %d %s with the deadline %v, want 204 and none", w.Code, w.Body, w.read)
	}
}

func TestRequestsWithTooManyRecordsAreRefused(t *testing.T) {
	body := func(n int) []byte { return []byte(`{"records":[` + strings.Repeat("{},", n-1) + `{}]}`) }
	if all, err := decodeProduce(http.Header{}, body(maxRecords)); err != nil || len(all.Records) != maxRecords {
		t.Errorf("got %v, want %d records", err, maxRecords)
	}
	_, err := decodeProduce(http.Header{}, body(maxRecords+1))
	if e := new(Error); !errors.As(err, &e) || e.Code != http.StatusRequestEntityTooLarge {
		t.Errorf("got %v, want that there are too many records", err)
	}
}

// A producer may have sent microseconds instead of milliseconds, and nobody could read past its records.
func TestEventsWithImpossibleTimesAreShown(t *testing.T) {
	for _, millis := range []int64{math.MinInt64, -1, 1_700_000_000_000_000, math.MaxInt64} {
		var e Event
		err := json.Unmarshal([]byte(eventOf(record.Record{Timestamp: millis})), &e)
		if got := cmp.Or(e.Timestamp, e.Time.UnixMilli()); err != nil || got != millis {
			t.Errorf("got %d ms and error %v, want %d", got, err, millis)
		}
	}
}

func eventOf(r record.Record) string {
	var text strings.Builder
	w := jsonstream.New(&text)
	defer w.Release()
	writeEvent(w, &fetch.Record{Record: r})
	_ = w.Flush() // a Builder has no errors
	return text.String()
}

func TestEventsKeepTheirFormat(t *testing.T) {
	headers := []record.Header{{Key: "b", Value: []byte("first")}, {Key: "a"}, {Key: "b", Value: []byte{0xff}}}
	for want, r := range map[string]record.Record{
		`"key":null,"value":null}`:                             {},
		`"key":null,"value":null,"value_encoding":"json"}`:     {Value: []byte("null")},
		`"key":"","value":{"a":"b c"}}`:                        {Key: []byte{}, Value: []byte("{\n\"a\": \"b c\"}")},
		`"key":null,"value":"Iv8i","value_encoding":"base64"}`: {Value: []byte("\"\xff\"")},
		`"key":null,"value":null,"headers":{"b":"first"}}`:     {Headers: headers[:1]},

		`"key":"/w==","key_encoding":"base64","value":"no JSON","value_encoding":"text"}`: {Key: []byte{0xff}, Value: []byte("no JSON")},

		`"key":null,"value":null,"headers":{"a":"","b":"/w=="},"header_list":[{"key":"b","value":"Zmlyc3Q="},{"key":"a","value":null},` +
			`{"key":"b","value":"/w=="}]}`: {Headers: headers},
	} {
		if got, want := eventOf(r), `{"partition":0,"offset":0,"time":"1970-01-01T00:00:00Z",`+want; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// deadlines records those of a connection.
type deadlines struct {
	*httptest.ResponseRecorder
	read, write time.Time
}

func (d *deadlines) SetReadDeadline(t time.Time) error {
	d.read = t
	return nil
}

func (d *deadlines) SetWriteDeadline(t time.Time) error {
	d.write = t
	return nil
}

func TestAnswersAreNotKeptForClientsThatReadNothing(t *testing.T) {
	w := &deadlines{ResponseRecorder: httptest.NewRecorder()}
	if reply(w, typeJSON, http.StatusOK, Events{}); w.write.IsZero() {
		t.Error("there is no deadline for the answer")
	}
}

func TestWhatConsumersKeepIsLimited(t *testing.T) {
	s, _ := serve(t, time.Minute)
	long := strings.Repeat("x", maxSubscriptionBytes+1)
	for path, body := range map[string]string{
		"/consumers/g": `{"name":"` + long + `"}`, "/consumers/g/instances/c/subscription": `{"topics":["` + long + `"]}`,
	} {
		r, err := http.Post(s.URL+path, typeV2, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != http.StatusUnprocessableEntity {
			t.Errorf("%s: got %d, want 422", path, r.StatusCode)
		}
	}
}

// broken is a connection that ends while the answer is sent.
type broken struct{ *httptest.ResponseRecorder }

func (broken) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// ending is a connection that the client ends as soon as it has the answer.
type ending struct {
	*httptest.ResponseRecorder
	end func()
}

func (e ending) Write(b []byte) (int, error) {
	defer e.end()
	return e.ResponseRecorder.Write(b)
}

func TestRecordsThatCouldNotBeSentAreNotReceived(t *testing.T) {
	one := fetch.Record{Topic: "t", Partition: 1, Record: record.Record{Offset: 7, Key: []byte("k<"), Value: []byte(`{"a": 1}`)}}
	deliver := func(ctx context.Context, w http.ResponseWriter) error {
		call := guard.New(nil, nil, clock.System()).Begin(w, httptest.NewRequestWithContext(ctx, "GET", "/", nil), &auth.Client{})
		defer call.End()
		q := &request{Request: call.Request, call: call, answerType: typeJSON}
		return q.deliver(formatJSON, func(visit func(*fetch.Record) bool) error { visit(&one); return nil })
	}
	w := httptest.NewRecorder()
	const want = `[{"topic":"t","key":"k\u003c","key_encoding":"text","value":{"a": 1},"partition":1,"offset":7}]`
	if err := deliver(t.Context(), w); err != nil || strings.TrimSpace(w.Body.String()) != want {
		t.Errorf("got %s and error %v, want %s", w.Body, err, want)
	}
	ended, end := context.WithCancel(t.Context())
	if deliver(ended, ending{httptest.NewRecorder(), end}) != nil {
		t.Error("records count as lost though the client has ended the connection only after it had them")
	}
	if deliver(t.Context(), broken{httptest.NewRecorder()}) == nil {
		t.Error("records count as received though their connection has ended")
	}
}

// A member that is there twice is decoded twice.
func TestRecordsOfARepeatedMemberCount(t *testing.T) {
	s, _ := serve(t, time.Minute)
	body := `{"records":[` + strings.Repeat("{},", produceCost.MaxValues) + `{}],"records":[]}`
	w := httptest.NewRecorder()
	if s.Config.Handler.ServeHTTP(w, httptest.NewRequest("POST", "/topics/t", strings.NewReader(body))); w.Code != 413 {
		t.Errorf("got %d %s, want 413", w.Code, w.Body)
	}
}

func TestEventThatIsPlainTextIsUnprocessable(t *testing.T) {
	s, _ := serve(t, time.Minute)
	for _, body := range []string{"hello, world", ":-], [a, b]"} {
		w := httptest.NewRecorder()
		if s.Config.Handler.ServeHTTP(w, httptest.NewRequest("POST", "/events/t", strings.NewReader(body))); w.Code != 422 {
			t.Errorf("%s: got %d %s, want 422", body, w.Code, w.Body)
		}
	}
}

// The consumer's other request may wait for that memory.
func TestRequestHoldsNoMemoryWhileItWaitsForItsConsumer(t *testing.T) {
	s, c := serve(t, time.Minute)
	synctest.Test(t, func(t *testing.T) {
		c.busy = make(chan struct{}, 1)
		c.busy <- struct{}{}
		reserved := budget.New(1 << 10).For(c.client.Principal)
		w := &deadlines{ResponseRecorder: httptest.NewRecorder(), read: time.Now()}
		go s.Config.Handler.ServeHTTP(w, httptest.NewRequestWithContext(budget.NewContext(t.Context(), &reserved), "POST",
			"/consumers/g/instances/c/subscription", strings.NewReader(`{"topics":["t"]}`)))
		if synctest.Wait(); reserved.Held() != 0 || !w.read.IsZero() {
			t.Errorf("while it waits: got %d bytes reserved and the read deadline %v, want none", reserved.Held(), w.read)
		}
		<-c.busy
		if synctest.Wait(); w.Code != http.StatusNoContent {
			t.Errorf("afterwards: got %d %s, want 204", w.Code, w.Body)
		}
	})
}
