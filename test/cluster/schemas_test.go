package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// register adds a schema by a node's schema registry, and returns its id, or 0 if the node did not confirm it.
func (n *Node) register(subject, schema string) int {
	text, _ := json.Marshal(map[string]string{"schema": schema})
	client := http.Client{Timeout: time.Minute}
	r, err := client.Post("http://"+n.HTTP+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(string(text)))
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	var answer struct{ ID int }
	if json.NewDecoder(r.Body).Decode(&answer) != nil || r.StatusCode != http.StatusOK {
		return 0
	}
	return answer.ID
}

// TestSchemaIDsSurviveTheLossOfNodes registers schemas by all nodes, while each of them is killed once.
func TestSchemaIDsSurviveTheLossOfNodes(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3))
	const perNode = 60
	var mu sync.Mutex
	confirmed := map[int]string{} // schemas by id
	var running sync.WaitGroup
	reached := make(chan struct{}, 3*perNode)
	for i, n := range c.nodes {
		running.Go(func() {
			for k := range perNode {
				schema := fmt.Sprintf(`{"type":"enum","name":"E%d_%d","symbols":["A"]}`, i, k)
				id := 0
				for id == 0 { // a node that was killed comes back
					if id = n.register(fmt.Sprintf("s%d_%d", i, k), schema); id == 0 {
						time.Sleep(50 * time.Millisecond)
					}
				}
				mu.Lock()
				if other, given := confirmed[id]; given {
					t.Errorf("id %d was given to %s and to %s", id, other, schema)
				}
				confirmed[id] = schema
				mu.Unlock()
				reached <- struct{}{}
			}
		})
	}
	for _, n := range c.nodes {
		for range perNode / 2 {
			<-reached
		}
		n.Kill()
		n.Start()
	}
	running.Wait()
	for id, schema := range confirmed {
		for _, n := range c.nodes {
			var status int
			var got string
			poll.Until(t, "the registry is available", func() bool { // a restarted node has to read the topic first
				status, got = n.get(fmt.Sprintf("/schemas/ids/%d/schema", id))
				return status != 0 && status < http.StatusInternalServerError
			})
			if got != schema {
				t.Errorf("id %d at %s: got %d %s, want %s", id, n.HTTP, status, got, schema)
			}
		}
	}
}
