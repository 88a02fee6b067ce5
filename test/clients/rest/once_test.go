//go:build e2e

package rest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// The node that leads the partition dies while others wait for its answers. They send the records again to the next leader, which may have
// them already.
func TestRecordsAreStoredOnceThoughTheirLeaderDies(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	k := connect(t, c)
	create(t, k, "t", 1)
	awaitTopic(t, c, "t", 1)
	info, err := k.Admin().Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	leader := int(max(info.Partitions[0].Leader, 1)) - 1 // on a slow machine there may be an election
	const clients, each = 4, 50
	var running sync.WaitGroup
	for client := range clients {
		h := call(t, c.All()[(leader+1+client%2)%3])
		running.Go(func() {
			for i := range each {
				body := fmt.Sprintf(`{"records":[{"value":"%d-%d"},{"value":"%[1]d-%[2]d-b"}]}`, client, i)
				a := h.send("POST", "/topics/t", body, "Content-Type", typeJSON)
				if a.status != http.StatusOK || strings.Contains(a.body, `"error":"`) {
					t.Errorf("client %d, request %d: got %d %s, want that the node tries again", client, i, a.status, a.body)
				}
				if client == 0 && i == each/2 {
					c.All()[leader].Kill()
				}
			}
		})
	}
	running.Wait()
	seen := map[string]int{}
	for _, m := range read(t, k, "t") {
		seen[string(m.Value)]++
	}
	if len(seen) != 2*clients*each {
		t.Errorf("got %d values, want %d", len(seen), 2*clients*each)
	}
	for value, n := range seen {
		if n > 1 {
			t.Errorf("%s was stored %d times", value, n)
		}
	}
}

func TestARequestWithTheSameIDIsStoredOnce(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	k, h := connect(t, c), call(t, c.Node(1))
	create(t, k, "t", 3)
	const body = `{"records":[{"value":1},{"value":2},{"key":"a","value":3}]}`
	first := h.want(http.StatusOK, "", "POST", "/topics/t", body, "Content-Type", typeJSON, "Idempotency-Key", "order-7")
	if again := h.send("POST", "/topics/t", body, "Content-Type", typeJSON, "Idempotency-Key", "order-7"); again.body != first.body {
		t.Errorf("got %s for the same request, want %s as before", again.body, first.body)
	}
	for range 2 {
		h.want(http.StatusOK, "", "POST", "/events/t", `4`, "Content-Type", "application/json", "Idempotency-Key", "order-8")
	}
	h.want(http.StatusUnprocessableEntity, "Idempotency-Key", "POST", "/events/t", `5`, "Content-Type", "application/json",
		"Idempotency-Key", "two words")
	if got := read(t, k, "t"); len(got) != 4 {
		t.Errorf("got %d records, want 4", len(got))
	}
}
