package brokersim

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// names checks that creating and deleting topics is linearizable: the answers that clients get for one topic name are
// possible if the calls happened one after the other, each between its request and its answer.
type names struct {
	cluster *Cluster
	// calls are all calls so far, those of one name together. named is how many names were used.
	calls []*call
	named int
	// left is how many calls the current name has left, and unsure how many of its calls may still take effect.
	left, unsure int
}

// The cost of the search for an order grows with the number of calls per name, and doubles with each unanswered call.
// So each name is used for a limited number of calls. A time limit would make the results of a seed vary.
const (
	callsOfAName = 40
	unsureOfName = 6
)

// call is a request to create or delete a topic, with its answer.
type call struct {
	client   int
	name     string
	create   bool
	at, over time.Duration // over is 0 while there is no definite answer, so the call may still take effect
	err      *kerr.Error
	id       msg.TopicID
}

// call returns the next call of a client.
func (k *names) call(client int, create bool) *call {
	if k.left == 0 || k.unsure >= unsureOfName {
		k.named++
		k.left, k.unsure = callsOfAName, 0
	}
	k.left--
	c := &call{client: client, name: fmt.Sprint("name-", k.named), create: create, at: k.cluster.Now()}
	k.calls = append(k.calls, c)
	return c
}

// answered records the answer to a call.
func (k *names) answered(c *call, err *kerr.Error, id msg.TopicID) {
	c.err, c.id = err, id
	switch err {
	case nil, kerr.TopicAlreadyExists, kerr.UnknownTopicOrPartition, kerr.InvalidReplicationFactor:
		c.over = k.cluster.Now()
	default:
		k.unsure++
	}
	k.cluster.trace.line(k.cluster.Now(), "%v", c)
}

// all searches for an order of the calls, name by name.
func (k *names) all() {
	for from, to := 0, 0; from < len(k.calls); from = to {
		for to < len(k.calls) && k.calls[to].name == k.calls[from].name {
			to++
		}
		if calls := k.calls[from:to]; !explained(register, calls) {
			var said strings.Builder
			for _, c := range calls {
				fmt.Fprintf(&said, "\n%v", c)
			}
			k.cluster.violated("names", "no order of these explains the answers that clients got:%v", &said)
		}
	}
}

// explained reports whether there is an order of the calls of one name that explains all answers.
func explained(one porcupine.Model, calls []*call) bool {
	var history []porcupine.Operation
	for _, c := range calls {
		o := porcupine.Operation{ClientId: c.client, Input: c, Call: int64(c.at), Return: int64(c.over)}
		if c.over == 0 {
			o.Return = math.MaxInt64
		}
		history = append(history, o)
	}
	return porcupine.CheckOperations(one, history)
}

// register models one topic name. Its state is the topic's id, or zero if there is no topic.
var register = porcupine.Model{
	Init: func() any { return msg.TopicID{} },
	Step: func(state, input, _ any) (bool, any) { return input.(*call).after(state.(msg.TopicID)) },
}

// someTopic is the state of a name after an unanswered call has created a topic, whose id is unknown.
var someTopic = msg.TopicID{0xff}

// after reports whether the answer is possible if the name had that topic, and returns the topic that it has then.
func (c *call) after(has msg.TopicID) (could bool, then msg.TopicID) {
	none := msg.TopicID{}
	switch {
	case c.over == 0 && c.create && has == none:
		return true, someTopic
	case c.over == 0 && c.create, c.err == kerr.InvalidReplicationFactor:
		return true, has
	case c.over == 0:
		return true, none
	case c.err == nil && c.create:
		return has == none, c.id
	case c.err == nil:
		return has == c.id || has == someTopic, none
	case c.err == kerr.TopicAlreadyExists:
		return has != none, has
	}
	return has == none, has
}

// String describes the call.
func (c *call) String() string {
	what, answer, until := "delete", "no answer", "on"
	if c.create {
		what = "create"
	}
	if c.err != nil {
		answer = c.err.Message
	} else if c.over != 0 {
		answer = fmt.Sprint("done, it is ", c.id)
	}
	if c.over != 0 {
		until = fmt.Sprintf("to %.4fs", c.over.Seconds())
	}
	return fmt.Sprintf("client %d, from %.4fs %s: %s topic %s: %s", c.client, c.at.Seconds(), until, what, c.name, answer)
}
