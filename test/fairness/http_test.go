//go:build e2e

package fairness

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/troupe/troupe/gateway/http/rest"
)

// httpRecord is what the trial needs of a record, an event or a job.
type httpRecord struct {
	Topic, Receipt string
	Partition      int32
}

// open sends a request to the first node, and again while a coordinator or a leader is not ready.
func open(r *trial, method, path, accept string, body []byte) (io.ReadCloser, error) {
	for {
		request, err := http.NewRequestWithContext(r.ctx, method, "http://"+r.cluster.Node(1).HTTP+path, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Accept", accept)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return nil, err
		}
		if response.StatusCode < http.StatusMultipleChoices {
			return response.Body, nil
		}
		text, _ := io.ReadAll(response.Body) // it only explains the status
		response.Body.Close()
		if response.StatusCode != http.StatusServiceUnavailable {
			return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
		}
	}
}

// call sends a request, and decodes the response. body and result may be nil.
func call(r *trial, method, path string, body, result any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	response, err := open(r, method, path, "*/*", text)
	if err != nil {
		return err
	}
	defer response.Close()
	if text, err = io.ReadAll(response); err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

func subscribe(r *trial) (path string, body any) {
	return "/subscription", rest.Subscription{Topics: r.topics}
}

func assign(r *trial) (path string, body any) {
	var all rest.Places
	for _, at := range r.places() {
		all.Partitions = append(all.Partitions, rest.Place{Topic: at.Topic, Partition: at.Partition})
	}
	return "/assignments", all
}

// httpConsumer asks for less than one partition could give.
func httpConsumer(choose func(*trial) (path string, body any)) func(*trial) error {
	return func(r *trial) error {
		settings := map[string]string{"name": "consumer", "format": "json", "auto.offset.reset": "earliest"}
		if err := call(r, "POST", "/consumers/"+r.group, settings, nil); err != nil {
			return err
		}
		instance := "/consumers/" + r.group + "/instances/consumer"
		path, body := choose(r)
		if err := call(r, "POST", instance+path, body, nil); err != nil {
			return err
		}
		for {
			var records []httpRecord
			if err := call(r, "GET", instance+"/records?max_bytes=25000", nil, &records); err != nil {
				return err
			}
			for _, one := range records {
				r.handle(one.Topic, one.Partition)
			}
		}
	}
}

func httpEvents(r *trial) error {
	for after := ""; ; {
		var page struct {
			Events []httpRecord
			After  string
		}
		if err := call(r, "GET", "/events/"+r.topics[0]+"?limit=50&after="+after, nil, &page); err != nil {
			return err
		}
		for _, one := range page.Events {
			r.handle(r.topics[0], one.Partition)
		}
		after = page.After
	}
}

func httpEventStream(r *trial) error {
	stream, err := open(r, "GET", "/events/"+r.topics[0]+"?from=earliest", "text/event-stream", nil)
	if err != nil {
		return err
	}
	defer stream.Close()
	lines := bufio.NewScanner(stream)
	lines.Buffer(nil, 2*largeRecord)
	for lines.Scan() {
		if data, isEvent := bytes.CutPrefix(lines.Bytes(), []byte("data: ")); isEvent {
			var one httpRecord
			if err := json.Unmarshal(data, &one); err != nil {
				return err
			}
			r.handle(r.topics[0], one.Partition)
		}
	}
	return lines.Err()
}

func httpTake(r *trial, worker string) error {
	queue := "/queues/" + r.group
	for {
		var taken struct{ Jobs []httpRecord }
		if err := call(r, "POST", queue+"/take/"+strings.Join(r.topics, ",")+"?wait=1&worker="+worker, nil, &taken); err != nil {
			return err
		}
		for _, job := range taken.Jobs {
			r.handle(job.Topic, job.Partition)
			if err := call(r, "POST", queue+"/accept/"+job.Receipt, nil, nil); err != nil {
				return err
			}
		}
	}
}
