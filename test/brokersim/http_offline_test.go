package brokersim

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHTTPReadersGetTheOtherPartitionsAtOnceWhileOneIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, withMemoryLogs)
		urls, client := c.ListenHTTP(), c.Machine().HTTPClient()
		c.Run(5 * time.Second) // until all nodes can take a partition
		c.CreateTopic("orders", 3, 1)
		c.Run(time.Second)
		lost := c.Leader("orders", 0)
		// send returns the warnings of a response, and what has arrived of its body within the time.
		send := func(within time.Duration, method, path, body string, headers ...string) (got string) {
			err := c.During(func() error {
				ctx, cancel := context.WithTimeout(t.Context(), within)
				defer cancel()
				q, _ := http.NewRequestWithContext(ctx, method, urls[lost%3]+path, strings.NewReader(body))
				for i := 0; i < len(headers); i += 2 {
					q.Header.Set(headers[i], headers[i+1])
				}
				r, err := client.Do(q)
				if err != nil {
					return err
				}
				defer r.Body.Close()
				text, _ := io.ReadAll(r.Body) // a stream has no end
				if got = fmt.Sprint(r.Header.Values("Warning"), string(text)); r.StatusCode >= 300 {
					return fmt.Errorf("status %d", r.StatusCode)
				}
				return nil
			})
			if err != nil {
				t.Errorf("%s %s: got %v %s, want a success within %v", method, path, err, got, within)
			}
			return got
		}
		var places []string
		for p := range 3 {
			send(time.Minute, "POST", fmt.Sprint("/events/orders?partition=", p), "1")
			places = append(places, fmt.Sprintf(`{"topic":"orders","partition":%d}`, p))
		}
		const consumer = "/consumers/g/instances/c"
		send(time.Minute, "POST", "/consumers/g", `{"name":"c","auto.offset.reset":"earliest"}`)
		send(time.Minute, "POST", consumer+"/assignments", `{"partitions":[`+strings.Join(places, ",")+"]}")
		c.Kill(lost)
		c.Run(10 * time.Second)

		stream := []string{"Accept", "text/event-stream"}
		for _, reader := range []struct {
			path    string
			headers []string
			notice  string
		}{
			{consumer + "/records?timeout=30000", nil, "partition 0 of orders is unavailable"},
			{"/events/orders", append(stream, "Last-Event-ID", "0,0,0"), ": waiting for partition 0"},
			{"/events/orders?from=earliest", stream, ": waiting for partition 0"},
		} {
			got := send(time.Second, "GET", reader.path, "", reader.headers...)
			if strings.Count(got, `"offset":0`) != 2 || !strings.Contains(got, reader.notice) {
				t.Errorf("%s: got %q, want two records and %q", reader.path, got, reader.notice)
			}
		}
	})
}
