package registry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// allWrites has a request of each kind. Each succeeds in the state of startWriters.
var allWrites = []string{
	"POST /subjects/live/versions " + avroSchema("R", "b"),
	"POST /subjects/imported/versions " + bodyOf(`"int"`, `,"id":50`),
	"DELETE /subjects/live", "DELETE /subjects/live/versions/latest",
	"DELETE /subjects/old?permanent=true", "DELETE /subjects/older/versions/1?permanent=true",
	`PUT /config/live {"compatibility":"FULL"}`, "DELETE /config/live",
	`PUT /mode/live {"mode":"READONLY"}`, "DELETE /mode/imported", "DELETE /mode?recursive=true",
}

// send sends "METHOD PATH [BODY]", and returns the status and the response.
func (n *node) send(request string) string {
	parts := strings.SplitN(request+" ", " ", 3)
	return fmt.Sprintln(n.ask(parts[0], parts[1], parts[2]))
}

func startWriters(t *testing.T) (topic *memory, a, b *node) {
	topic = &memory{}
	a, b = serve(t, topic), serve(t, topic)
	for _, subject := range []string{"live", "old", "older"} {
		a.want("POST", "/subjects/"+subject+"/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	}
	for _, request := range []string{"DELETE /subjects/old", "DELETE /subjects/older", `PUT /config/live {"compatibility":"NONE"}`,
		`PUT /mode/imported {"mode":"IMPORT"}`} {
		a.send(request)
	}
	return topic, a, b
}

// Another node writes between a request's decision and its append, whose response is lost.
func TestOvertakenWriteActsAsIfItCameSecond(t *testing.T) {
	for _, first := range allWrites {
		t.Run(first, func(t *testing.T) {
			for _, second := range allWrites {
				serial, a, b := startWriters(t)
				a.send(first)
				want := b.send(second)

				topic, a, b := startWriters(t)
				topic.intercept.Store(new(func(func() error) error {
					a.send(first)
					return kerr.RequestTimedOut
				}))
				if got := b.send(second); got != want || topic.next != serial.next {
					t.Errorf("%s: got %q and %d records, want %q and %d", second, got, topic.next, want, serial.next)
				}
			}
		})
	}
}

func TestWriteThatArrivesDuringItsRetryIsMadeOnce(t *testing.T) {
	for _, request := range allWrites {
		serial, n, _ := startWriters(t)
		want := n.send(request)

		topic, n, _ := startWriters(t)
		topic.intercept.Store(new(func(late func() error) error {
			topic.intercept.Store(new(func(retry func() error) error {
				if err := late(); err != nil {
					t.Error(err)
				}
				return retry()
			}))
			return kerr.RequestTimedOut
		}))
		if got := n.send(request); got != want || !strings.HasPrefix(got, "200") || topic.next != serial.next {
			t.Errorf("%s: got %q and %d records, want success with %q and %d", request, got, topic.next, want, serial.next)
		}
	}
}

func TestUnansweredWriteThatWasCompactedIsNotRepeated(t *testing.T) {
	topic, a, b := startWriters(t)
	topic.intercept.Store(new(func(write func() error) error {
		if err := write(); err != nil {
			t.Error(err)
		}
		b.send(`PUT /config/live {"compatibility":"FULL"}`)
		topic.compact(t)
		return kerr.RequestTimedOut
	}))
	if got, want := a.send("DELETE /config/live"), "may still have been made"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
	a.want("GET", "/config/live", "", 200, `{"compatibilityLevel":"FULL"}`)
}

func TestIdleNodeLearnsOfDeletionWhoseTombstoneIsGone(t *testing.T) {
	topic, idle, busy := startWriters(t)
	busy.want("DELETE", "/subjects/old?permanent=true", "", 200, "[1]")
	topic.compact(t)
	idle.want("GET", "/subjects?deleted=true", "", 200, `["live","older"]`)
}
