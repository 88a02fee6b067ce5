package main

import (
	"fmt"
	"path/filepath"
	"testing"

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
	test.want("", "topic delete _schemas --if-exists", "did not exist")
	test.want("", registerCommand(t, "orders", "cents"), "with id 1\n")
	test.want(`{"cents": 1250}`, "produce orders --schema latest", "produced 1 record")
	test.want("", "topic alter _schemas --partitions 2", "only with one partition", "exit 1")
	test.want("", "topic alter _schemas --set cleanup.policy=compact,delete", "would lose schemas", "exit 1")
	test.wantHTTP("POST /console/api/topics/_schemas/settings", `{"cleanup.policy": null}`, "422", "would lose schemas")
	test.wantHTTP("POST /console/api/topics/_schemas/partitions", `{"partitions": 2}`, "422", "only with one partition")

	const protected, lift = "is protected from deletion", "topic alter _schemas --set deletion.protection=false"
	test.want("", "topic delete _schemas --accept-loss", protected, "exit 1")
	test.wantHTTP("DELETE /console/api/topics/_schemas", "", "422", protected)
	test.want("", registerCommand(t, "second", "count"), "with id 2\n")

	test.want("", lift, "altered")
	test.want("", "cluster doctor", "troupe topic alter _schemas --set deletion.protection=true")
	test.want("", "topic delete _schemas --accept-loss", "deleted _schemas", "the records that use them can't be decoded")
	test.want("", registerCommand(t, "people", "age"), "with id ")
	test.want("", "consume orders --decode --until-end", "it names schema 1, which the registry", "exit 1")

	test.want("", "cluster config --set schema.registry.min.id=900000000", "schema.registry.min.id")
	test.want("", lift, "altered")
	test.wantHTTP("DELETE /console/api/topics/_schemas", "", "204")
	test.want("", registerCommand(t, "last", "n"), "with id 900100000\n")
}

func TestSchemaIDsAreNotReusedAfterTheRegistrysBackupIsRestored(t *testing.T) {
	t.Parallel()
	original, restored, dir := newTxnTest(t), newTxnTest(t), filepath.Join(t.TempDir(), "backup")
	original.want("", registerCommand(t, "orders", "id"), "with id 1\n")
	original.want("", "topic backup _schemas --to "+dir, "_schemas")
	restored.want("", "topic restore "+dir, "restored _schemas", "ids from 100001 on")
	restored.want("", registerCommand(t, "people", "age"), "with id 100001\n")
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
	c.expect("topic alter _schemas --set deletion.protection=false")
	c.expect("topic delete _schemas --accept-loss")
	c.expect("cluster config --set schema.registry.min.id=1") // as in a cluster that has never had the topic
	c.expect("storage restore _schemas", "restored _schemas", "are lost", "new schemas get ids from 100001 on")
	c.expect(registerCommand(t, "people", "age"), "with id 100001\n")
}
