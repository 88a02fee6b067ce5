package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// createPartitions decides CreatePartitions. Topics can only grow.
func (r *round) createPartitions(q *msg.CreatePartitions) {
	if q.ValidateOnly {
		defer r.validating()()
	}
	names := make([]string, len(q.Topics))
	for i, t := range q.Topics {
		names[i] = t.Name
	}
	twice := duplicates(names)
	for i, t := range q.Topics {
		switch {
		case twice[t.Name]:
			t.Err = msg.Errorf(kerr.InvalidRequest, "Duplicate topic name.")
		case tooMany(i) != nil:
			t.Err = tooMany(i)
		default:
			t.Err = r.addPartitions(t, q.ValidateOnly)
		}
	}
}

func (r *round) addPartitions(t *msg.ExpandedTopic, validateOnly bool) error {
	topic, ok := r.image().Topic(t.Name)
	if !ok {
		return unknownTopic(t.Name)
	}
	if err := r.checkGrowth(topic, t.ByLink); err != nil {
		return err
	}
	if err := r.checkKeysStay(t); err != nil {
		return err
	}
	has, want := len(topic.Partitions), int(t.Count)
	if want == has {
		return msg.Errorf(kerr.InvalidPartitions, "Topic already has %d partition(s).", has)
	}
	if want < has {
		return msg.Errorf(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", t.Name, has,
			want)
	}
	if err := r.checkSchemasOrdered(t); err != nil {
		return err
	}
	if n := len(t.Assignment); n > 0 && n != want-has {
		return msg.Errorf(kerr.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", want-has, n)
	}
	replicas := len(topic.Partitions[0].Members())
	if err := r.checkRoom(want - has); err != nil {
		return err
	}
	assignment, err := r.assign(t.Assignment, want-has, replicas, r.leaderRacks(topic))
	if err != nil {
		return err
	}
	err = r.grow(newPartitions(t.Name, assignment, topic.WantedFactor), r.partitionRecords(topic.ID, has, assignment), validateOnly)
	if err == nil && !validateOnly {
		r.keepPlaced(t.Name, has, len(t.Assignment))
	}
	return err
}

func unknownTopic(name string) error {
	return msg.Errorf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", name)
}
