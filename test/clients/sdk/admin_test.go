package sdk

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

func topicsAreMadeAndChanged(t *testing.T, w *world) {
	c := w.connect()
	a := c.Admin()
	topic := w.topic(c, 2)
	info, err := a.Topic(w.ctx(), topic)
	if err != nil {
		t.Fatal(err)
	}
	same(t, "name", info.Name, topic)
	same(t, "partitions", len(info.Partitions), 2)
	same(t, "second partition", info.Partitions[1].Partition, 1)
	if err := a.CreateTopic(w.ctx(), topic, client.TopicConfig{}); !errors.Is(err, client.ErrTopicExists) {
		t.Errorf("making it again: %v", err)
	}
	if err := a.CreateTopic(w.ctx(), topic+".less", client.TopicConfig{Partitions: -3}); !errors.Is(err, client.ErrInvalidPartition) {
		t.Errorf("a topic of -3 partitions: got %v, want %v", err, client.ErrInvalidPartition)
	}
	w.addPartitions(c, topic, 3)
	if err := a.AddPartitions(w.ctx(), topic, 1); !errors.Is(err, client.ErrInvalidPartition) {
		t.Errorf("fewer partitions: %v", err)
	}
	if err := a.SetTopicConfigs(w.ctx(), topic, map[string]string{"retention.ms": "1000000"}); err != nil {
		t.Error(err)
	}
	if err := a.SetTopicConfigs(w.ctx(), topic, map[string]string{"retention.ms": "long"}); !errors.Is(err, client.ErrInvalidConfig) {
		t.Errorf("a config that can't be: %v", err)
	}
	all, err := a.Topics(w.ctx())
	if err != nil {
		t.Fatal(err)
	}
	listed := 0
	for _, one := range all {
		if one.Name == topic {
			listed = len(one.Partitions)
		}
	}
	same(t, "partitions, as listed", listed, 3)
	if err := a.DeleteTopic(w.ctx(), topic); err != nil {
		t.Error(err)
	}
	poll.Until(w, "the topic is gone", func() bool {
		_, err := a.Topic(w.ctx(), topic)
		return errors.Is(err, client.ErrUnknownTopic)
	})
	if err := a.DeleteTopic(w.ctx(), topic); !errors.Is(err, client.ErrUnknownTopic) {
		t.Errorf("deleting it again: %v", err)
	}
}

func aProtectedTopicIsNotDeleted(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	for _, protects := range []bool{true, false} {
		err := c.Admin().SetTopicConfigs(w.ctx(), topic, map[string]string{"deletion.protection": strconv.FormatBool(protects)})
		if err != nil {
			t.Fatal(err)
		}
		err = c.Admin().DeleteTopic(w.ctx(), topic)
		if (err != nil) != protects || protects && !strings.Contains(err.Error(), "deletion.protection") {
			t.Errorf("deleting it: got %v, want an error that names the config: %v", err, protects)
		}
	}
}

func offsetsAreListed(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 2)
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	for range 3 {
		if _, err := p.Publish(w.ctx(), client.Message{Topic: topic, Partition: 1}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		at   client.Start
		want map[int32]int64
	}{
		{client.Earliest(), map[int32]int64{0: 0, 1: 0}},
		{client.Latest(), map[int32]int64{0: 0, 1: 3}},
		{client.AtOffset(2), map[int32]int64{0: 0, 1: 2}},
		{client.AtOffsets(map[int32]int64{0: 5, 1: 1}), map[int32]int64{0: 0, 1: 1}},
		{client.AtOffsets(nil), map[int32]int64{0: 0, 1: 0}},
	} {
		got, err := c.Admin().Offsets(w.ctx(), topic, tt.at)
		if err != nil {
			t.Fatal(err)
		}
		same(t, tt.at.String(), got, tt.want)
	}
}

func groupsAreDescribedAndDeleted(t *testing.T, w *world) {
	c := w.connect()
	a := c.Admin()
	topic := w.topic(c, 1)
	name := "g " + topic
	if _, err := a.Group(w.ctx(), name); !errors.Is(err, client.ErrUnknownGroup) {
		t.Errorf("a group that nobody has joined: %v", err)
	}
	w.publish(c, topic, "a")
	for _, err := range c.Group(name, []string{topic}).Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		info, err := a.Group(w.ctx(), name)
		if err != nil {
			t.Fatal(err)
		}
		if len(info.Members) != 1 {
			t.Fatalf("members: %+v", info.Members)
		}
		same(t, "assigned", info.Members[0].Assigned, []client.TopicPartition{{Topic: topic}})
		if err := a.DeleteGroup(w.ctx(), name); !errors.Is(err, client.ErrGroupNotEmpty) {
			t.Errorf("deleting a group with a member: %v", err)
		}
		break
	}
	groups, err := a.Groups(w.ctx())
	if err != nil {
		t.Fatal(err)
	}
	listed := false
	for _, g := range groups {
		listed = listed || g == name
	}
	same(t, "listed", listed, true)
	if err := a.DeleteGroup(w.ctx(), name); err != nil {
		t.Error(err)
	}
	if _, err := a.Group(w.ctx(), name); !errors.Is(err, client.ErrUnknownGroup) {
		t.Errorf("a group that was deleted: %v", err)
	}
}

func theClusterIsDescribed(t *testing.T, w *world) {
	info, err := w.connect().Admin().Cluster(w.ctx())
	if err != nil {
		t.Fatal(err)
	}
	if info.ID == "" || len(info.Nodes) == 0 || info.Nodes[0].ID != 1 {
		t.Errorf("%+v", info)
	}
}
