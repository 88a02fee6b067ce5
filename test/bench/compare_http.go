package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// readPages reads the topic from /events, 50 records at a time.
func (t trial) readPages(ctx context.Context, records int) (float64, []figure, error) {
	for at, got := "from=earliest", 0; got < records; {
		var page struct {
			Events []struct{}
			After  string
		}
		if err := t.request(ctx, http.MethodGet, "/events/"+t.topic+"?limit=50&"+at, "", nil, &page); err != nil {
			return 0, nil, err
		}
		if len(page.Events) == 0 {
			return 0, nil, fmt.Errorf("got an empty page after %d of %d records", got, records)
		}
		at, got = "after="+page.After, got+len(page.Events)
	}
	return 0, nil, nil
}

// postWithSchema produces views through the REST proxy, which validates them, 200 at a time.
func (t trial) postWithSchema(ctx context.Context, records int) (float64, []figure, error) {
	batch := make([]map[string]json.RawMessage, 200)
	for i := range batch {
		batch[i] = map[string]json.RawMessage{"value": view(i)}
	}
	body, err := json.Marshal(map[string]any{"value_schema": viewSchema, "records": batch})
	for sent := 0; sent < records && err == nil; sent += len(batch) {
		err = t.request(ctx, http.MethodPost, "/topics/"+t.topic, "application/vnd.kafka.jsonschema.v2+json", body, new(struct{}))
	}
	return 0, nil, err
}

// request sends an HTTP request to the node, and decodes the response's JSON.
func (t trial) request(ctx context.Context, method, path, contentType string, body []byte, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, t.cluster.HTTP[0]+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", contentType)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return errors.Join(fmt.Errorf("%s %s: %s: %.200s", method, path, res.Status, text), err)
	}
	return json.Unmarshal(text, into)
}
