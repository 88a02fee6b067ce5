package brokersim

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestEventStreamFollowsHTTPPublishesUntilItsNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, withMemoryLogs)
		urls, client := c.ListenHTTP(), c.Machine().HTTPClient()
		c.CreateTopic("orders", 3, 3)
		c.Run(time.Second)
		events := 0
		err := c.During(func() error {
			q, _ := http.NewRequest("GET", urls[0]+"/events/orders", nil)
			q.Header.Set("Accept", "text/event-stream")
			stream, err := client.Do(q)
			if err != nil {
				return err
			}
			defer stream.Body.Close()
			for i := range 9 {
				r, err := client.Post(urls[i%3]+"/topics/orders", "application/vnd.kafka.json.v2+json",
					strings.NewReader(fmt.Sprintf(`{"records": [{"partition": %d, "value": %d}]}`, i/3, i)))
				if err != nil {
					return err
				}
				body, _ := io.ReadAll(r.Body)
				if r.StatusCode != http.StatusOK {
					return fmt.Errorf("publishing: got %s %s, want 200", r.Status, body)
				}
			}
			time.Sleep(time.Second)
			c.onSimulation(func() { c.StopNode(1) })
			lines := bufio.NewScanner(stream.Body)
			for lines.Scan() {
				if strings.HasPrefix(lines.Text(), "data: ") {
					events++
				}
			}
			return lines.Err()
		})
		if err != nil || events != 9 {
			t.Errorf("got %d events and %v, want 9 and a clean end", events, err)
		}
		c.Check()
	})
}

func TestRestartedNodeServesHTTPAndIsReadyOnceItIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, withMemoryLogs)
		urls, client := c.ListenHTTP(), c.Machine().HTTPClient()
		probe := func(when string, want int) {
			got := 0
			err := c.During(func() error {
				r, err := client.Get(urls[0] + "/readyz")
				if err != nil {
					return err
				}
				got = r.StatusCode
				return r.Body.Close()
			})
			if got != want {
				t.Errorf("%s: got status %d and %v, want %d", when, got, err, want)
			}
		}
		c.Run(5 * time.Second)
		probe("at first", http.StatusOK)
		c.Kill(1)
		probe("after a kill", 0)
		c.Restart(1)
		probe("while starting", http.StatusServiceUnavailable)
		c.Run(5 * time.Second)
		probe("after the start", http.StatusOK)
	})
}
