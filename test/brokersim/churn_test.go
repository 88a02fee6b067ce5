package brokersim

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
)

// TestNamesAreExplained holds that the checker takes what could have been, and nothing else.
func TestNamesAreExplained(t *testing.T) {
	a, b := msg.TopicID{1}, msg.TopicID{2}
	create := func(at, over int, id msg.TopicID, err *kerr.Error) *call {
		return &call{create: true, at: time.Duration(at), over: time.Duration(over), id: id, err: err}
	}
	remove := func(at, over int, id msg.TopicID, err *kerr.Error) *call {
		return &call{at: time.Duration(at), over: time.Duration(over), id: id, err: err}
	}
	for name, tt := range map[string]struct {
		calls []*call
		could bool
	}{
		"made, deleted, made again":     {[]*call{create(1, 2, a, nil), remove(3, 4, a, nil), create(5, 6, b, nil)}, true},
		"made twice":                    {[]*call{create(1, 2, a, nil), create(3, 4, b, nil)}, false},
		"made twice, deleted meanwhile": {[]*call{create(1, 2, a, nil), create(3, 6, b, nil), remove(4, 5, a, nil)}, true},
		"another one is deleted":        {[]*call{create(1, 2, a, nil), remove(3, 4, b, nil)}, false},
		"there after it was deleted": {[]*call{create(1, 2, a, nil), remove(3, 4, a, nil),
			create(5, 6, msg.TopicID{}, kerr.TopicAlreadyExists)}, false},
		"there while it was deleted": {[]*call{create(1, 2, a, nil), remove(3, 6, a, nil),
			create(4, 5, msg.TopicID{}, kerr.TopicAlreadyExists)}, true},
		"unknown after it was made": {[]*call{create(1, 2, a, nil), remove(3, 4, msg.TopicID{}, kerr.UnknownTopicOrPartition)},
			false},
		"there, as one without answer made it": {[]*call{create(1, 0, msg.TopicID{}, nil),
			create(5, 6, msg.TopicID{}, kerr.TopicAlreadyExists)}, true},
		"there before anybody asked for it": {[]*call{create(1, 2, msg.TopicID{}, kerr.TopicAlreadyExists),
			create(3, 0, msg.TopicID{}, nil)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if could := explained(register, tt.calls); could != tt.could {
				t.Errorf("explained: %v", could)
			}
		})
	}
}

// TestNamesAreSoonExplained bounds what the search takes where it has most to try: a name has all its calls, as many as can be were not
// answered, and there is no order.
func TestNamesAreSoonExplained(t *testing.T) {
	var calls []*call
	unsure := unsureOfName + churners - 1
	for i := range callsOfAName {
		c := &call{client: i % churners, create: i%2 == 0, at: time.Duration(10*i + 1), over: time.Duration(10*i + 25),
			id: msg.TopicID{1, byte(i / 2)}}
		switch {
		case i < unsure:
			c.over = 0
		case i > callsOfAName-unsure: // more are made than deleted
			c.create, c.id = true, msg.TopicID{2, byte(i)}
		}
		calls = append(calls, c)
	}
	steps, counted := 0, register
	counted.Step = func(state, input, output any) (bool, any) {
		steps++
		return register.Step(state, input, output)
	}
	if explained(counted, calls) {
		t.Error("there is an order")
	}
	if t.Log(steps, "steps"); steps > 1_000_000 {
		t.Errorf("it took %d steps", steps)
	}
}

// Administrators create and delete topics successfully, and a wrong answer to them is found.
func TestChurnIsEffectiveAndChecked(t *testing.T) {
	long.Test(t)
	churned := func() *Cluster {
		c := New(t, Nodes(3))
		c.Churn()
		c.Run(40 * time.Second)
		return c
	}
	c := churned()
	var made, deleted []*call
	for _, a := range c.checks.names.calls {
		switch {
		case a.err != nil || a.over == 0:
		case a.create:
			made = append(made, a)
		default:
			deleted = append(deleted, a)
		}
	}
	if ids := len(c.checks.producerIDs.given); len(made) < 5 || len(deleted) < 5 || ids < 5 {
		t.Fatalf("%d topics were made, %d deleted, %d producer ids given", len(made), len(deleted), ids)
	}
	deleted[0].id[0]++
	if err := c.Verify(); err == nil || c.broken.Checker != "names" {
		t.Errorf("a topic had two ids, and that broke %v", err)
	}
	c.Close()
	c = churned()
	c.checks.producerIDs.gave(7)
	c.checks.producerIDs.gave(7)
	if c.broken == nil || c.broken.Checker != "producer ids" {
		t.Errorf("two had one producer id, and that broke %v", c.Broken())
	}
}

// Administrators create and delete topics all the time while one controller after the other dies. Many answers are lost, and the
// nodes find out what became of the requests. No request is carried out twice.
func TestLostChangesHappenOnce(t *testing.T) {
	long.Test(t)
	for seed := range uint64(2) {
		c := New(t, Seed(seed), Nodes(3))
		for id := range churners {
			churn{c.clients, 5 * time.Millisecond}.later(id)
		}
		for range 15 {
			c.Run(time.Second)
			leader := c.Leader(msg.MetadataTopic, 0)
			if leader == 0 {
				continue
			}
			c.Kill(leader)
			c.Run(2 * time.Second)
			c.Restart(leader)
		}
		c.Check()
		c.Close()
	}
}
