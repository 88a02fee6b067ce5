package brokersim

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// restClient sends the requests of the consumer c of the group g to one node.
type restClient struct {
	*testing.T
	c      *Cluster
	client *http.Client
	url    string
}

const restConsumer = "/consumers/g/instances/c"

// send returns the status and the body of the response.
func (r restClient) send(method, path, body string) (got string) {
	r.Helper()
	err := r.c.During(func() error {
		q, _ := http.NewRequestWithContext(r.Context(), method, r.url+path, strings.NewReader(body))
		response, err := r.client.Do(q)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		got = fmt.Sprint(response.StatusCode, " ", string(text))
		return err
	})
	if err != nil {
		r.Fatalf("%s %s: got %v, want a response", method, path, err)
	}
	return got
}

func (r restClient) want(method, path, body, want string) {
	r.Helper()
	if got := r.send(method, path, body); !strings.Contains(got, want) {
		r.Fatalf("%s %s: got %s, want %s", method, path, got, want)
	}
}

func (r restClient) subscribe() {
	r.want("POST", "/consumers/g", `{"name":"c","auto.offset.reset":"earliest"}`, "200 ")
	r.want("POST", restConsumer+"/subscription", `{"topics":["orders"]}`, "204 ")
}

func TestStopLetsARESTConsumerFinishItsLastResponse(t *testing.T) {
	for _, finish := range []struct {
		name, method, path, response string
		// next is the offset at which the partition's next owner begins.
		next int
	}{
		{"a commit", "POST", "/offsets", "200 ", 1},
		{"a poll", "GET", "/records", "40403", 1},
		{"no request", "", "", "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Log("the client continues with", finish.name)
			c := New(t, withMemoryLogs)
			urls, client := c.ListenHTTP(), c.Machine().HTTPClient()
			c.Run(5 * time.Second) // until all nodes can take a partition
			c.CreateTopic("orders", 1, 3)
			c.Run(time.Second)
			first, second := restClient{t, c, client, urls[0]}, restClient{t, c, client, urls[1]}
			first.want("POST", "/events/orders", "0", `"offset":0`)
			first.subscribe()
			first.want("GET", restConsumer+"/records?timeout=30000", "", `"offset":0`)
			second.want("POST", "/events/orders", "1", `"offset":1`)

			c.StopNode(1)
			c.Run(1500 * time.Millisecond)
			if finish.method != "" {
				first.want(finish.method, restConsumer+finish.path, "", finish.response)
			}
			second.subscribe()
			got := second.send("GET", restConsumer+"/records?timeout=3000", "")
			if !strings.Contains(got, `"offset":1`) || strings.Count(got, `"offset"`) != 2-finish.next {
				t.Errorf("the next owner: got %s, want the records from offset %d on", got, finish.next)
			}
		})
	}
}
