package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/troupe/troupe/test/long"
)

// registryCall is a request, and what it does to the model.
type registryCall struct {
	method, path, body string
	apply              func(*registryModel) string
}

// drawRegistryCalls returns a request of each kind, with random arguments. All schemas are compatible with each other.
func drawRegistryCalls(random *rand.Rand) []registryCall {
	type model = *registryModel
	const imported = 10_000 // the schema and its id
	s, scope, schema, number := 1+random.IntN(modelSubjects), random.IntN(modelSubjects+1), random.IntN(4), 1+random.IntN(2)
	level, mode := []string{"NONE", "FULL"}[random.IntN(2)], []string{"READWRITE", "READONLY", "IMPORT"}[random.IntN(3)]
	subject, of := fmt.Sprint("/subjects/s", s), strings.TrimSuffix(fmt.Sprint("/s", scope), "/s0")
	version := fmt.Sprint(subject, "/versions/", number)
	body := func(schema, id int) string {
		return fmt.Sprintf(`{"id":%d,"schema":%q}`, id,
			fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"int","default":0}]}`, schema))
	}
	return []registryCall{
		{"POST", subject + "/versions", body(schema, 0), func(m model) string { return m.register(s, schema, 0) }},
		{"POST", subject + "/versions", body(imported, imported), func(m model) string { return m.register(s, imported, imported) }},
		{"DELETE", subject, "", func(m model) string { return m.deleteSubject(s, false) }},
		{"DELETE", subject + "?permanent=true", "", func(m model) string { return m.deleteSubject(s, true) }},
		{"DELETE", version, "", func(m model) string { return m.deleteVersion(s, number, false) }},
		{"DELETE", version + "?permanent=true", "", func(m model) string { return m.deleteVersion(s, number, true) }},
		{"PUT", "/config" + of, `{"compatibility":"` + level + `"}`, func(m model) string { return m.setLevel(scope, level) }},
		{"DELETE", "/config" + of, "", func(m model) string { return m.removeLevel(scope) }},
		{"PUT", "/mode" + of + "?force=true", `{"mode":"` + mode + `"}`, func(m model) string { return m.setMode(scope, mode) }},
		{"DELETE", "/mode" + of, "", func(m model) string { return m.removeMode(scope, false) }},
		{"DELETE", "/mode?recursive=true", "", func(m model) string { return m.removeMode(0, true) }},
	}
}

// send returns the response in the model's terms, or "" if the outcome is unknown.
func (c registryCall) send(n *Node) string {
	q, _ := http.NewRequest(c.method, "http://"+n.HTTP+c.path, strings.NewReader(c.body))
	q.Header.Set("Content-Type", "application/json")
	r, err := (&http.Client{Timeout: hangAfter}).Do(q)
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	var response struct {
		ID   int
		Code int `json:"error_code"`
	}
	_ = json.Unmarshal(text, &response) // not all are objects
	switch {
	case err != nil || r.StatusCode >= http.StatusInternalServerError:
		return ""
	case response.Code != 0:
		return fmt.Sprint(response.Code)
	case response.ID != 0:
		return fmt.Sprint("id ", response.ID)
	}
	return strings.TrimSpace(string(text))
}

var sequentialRegistry = porcupine.Model{
	Init: func() any { return &registryModel{} },
	Step: func(state, call, response any) (bool, any) {
		next := state.(*registryModel).clone()
		return call.(registryCall).apply(next) == response || response == "", next
	},
	Equal: func(a, b any) bool { return fmt.Sprint(a) == fmt.Sprint(b) },
}

// In each round, all nodes get a write at the same time. Half of the rounds have writes of one kind, whose records are most alike.
// Reads are left out, as a node without a leader serves them from an old state. The responses to writes show the state, too.
func TestRegistryWritesAreLinearizable(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3))
	const rounds = 400
	random := rand.New(rand.NewPCG(1, 0))
	history := make([]porcupine.Operation, rounds*len(c.nodes))
	var now, unknown atomic.Int64
	for round := range rounds {
		var running sync.WaitGroup
		kind := 0
		for i, n := range c.nodes {
			calls := drawRegistryCalls(random)
			if i == 0 || round%2 == 0 {
				kind = random.IntN(len(calls))
			}
			call, o := calls[kind], &history[round*len(c.nodes)+i]
			running.Go(func() {
				o.ClientId, o.Input, o.Call = i, call, now.Add(1)
				o.Output = call.send(n)
				o.Return = now.Add(1)
				if o.Output == "" { // it may take effect at any later time
					o.Return = int64(2*len(history)) + unknown.Add(1)
				}
			})
		}
		running.Wait()
	}
	if got := unknown.Load(); got > 10 {
		t.Fatalf("got %d writes with an unknown outcome, want at most 10", got)
	}
	if !porcupine.CheckOperations(sequentialRegistry, history) {
		for _, o := range history {
			call := o.Input.(registryCall)
			t.Logf("%d to %d: %s %s %s: %s", o.Call, o.Return, call.method, call.path, call.body, o.Output)
		}
		t.Error("got responses that no order of the writes explains, want a linearizable history")
	}
}
