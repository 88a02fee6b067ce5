package main

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/scratch"
)

// registerCommand returns the command line that registers a record with one field for a topic's values.
func registerCommand(t *testing.T, topic, field string) string {
	text := fmt.Sprintf(`{"type": "record", "name": "R", "fields": [{"name": %q, "type": "long"}]}`, field)
	return "schema register " + topic + "-value " + savedAs(t, "schema.avsc", text)
}

func TestSchemaIDsAreNotReusedAfterTheRegistryIsDeleted(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	const lost = "the records that use them can't be decoded; new schemas get ids from "
	test.want("", "topic delete _schemas --if-exists", "did not exist")
	test.want("", registerCommand(t, "orders", "cents"), "with id 1\n")
	test.want(`{"cents": 1250}`, "produce orders --schema latest", "produced 1 record")
	test.want("", "topic alter _schemas --partitions 2", "only with one partition", "exit 1")
	test.want("", "topic alter _schemas --set cleanup.policy=compact,delete", "would lose schemas", "exit 1")
	test.wantHTTP("POST /console/api/topics/_schemas/settings", `{"cleanup.policy": null}`, "422", "would lose schemas")
	test.wantHTTP("POST /console/api/topics/_schemas/partitions", `{"partitions": 2}`, "422", "only with one partition")

	test.want("", "cluster doctor", "troupe topic alter _schemas --set deletion.protection=true")
	test.want("", "topic alter _schemas --set deletion.protection=true", "altered")
	test.want("", "topic delete _schemas", "is protected from deletion", "exit 1")
	test.want("", registerCommand(t, "second", "count"), "with id 2\n")
	test.want("", "topic alter _schemas --set deletion.protection=false", "altered")

	test.want("", "topic delete _schemas", "deleted _schemas", lost+"100002 on")
	test.want("", registerCommand(t, "people", "age"), "with id 100002\n")
	test.wantHTTP("DELETE /console/api/topics/_schemas", "", "200", lost+"200002 on")
	test.want("", registerCommand(t, "people", "age"), "with id 200002\n")
	test.want("", "consume orders --decode --until-end", "it names schema 1, which the registry", "exit 1")

	test.want("", "cluster config --set schema.registry.min.id=1000000000", "schema.registry.min.id")
	test.want("", registerCommand(t, "last", "n"), "with id 1000000000\n")
	test.want("", "topic delete _schemas", "deleted _schemas", "warning: new schemas may get the ids of deleted ones")
}

func TestSchemaIDsAreNotReusedAfterTheRegistryIsRestored(t *testing.T) {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.must(c.start())
	c.expect(registerCommand(t, "orders", "id"), "with id 1\n")
	c.expect("cluster backup")
	c.expect(registerCommand(t, "refunds", "cents"), "with id 2\n")
	c.expect("storage restore _schemas --as earlier")
	c.expect(registerCommand(t, "notes", "count"), "with id 3\n")
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.node.KafkaAddr()))
	c.must(err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).DeleteTopic(t.Context(), "_schemas") // which leaves the lowest id as it is
	c.must(err)
	c.expect("storage restore _schemas", "restored _schemas", "are lost", "new schemas get ids from 100001 on")
	c.expect(registerCommand(t, "people", "age"), "with id 100001\n")
}
