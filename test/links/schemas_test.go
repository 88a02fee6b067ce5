//go:build e2e

package links

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// register returns the id of a primitive type of Avro.
func (s *site) register(subject, primitive string) int {
	s.t.Helper()
	var registered struct{ ID int }
	poll.NoError(s.t, func() error {
		status, response := s.request("POST", "/subjects/"+subject+"/versions", `{"schema": "\"`+primitive+`\""}`)
		check(s.t, json.Unmarshal([]byte(response), &registered))
		return equal(response, status, http.StatusOK)
	})
	return registered.ID
}

func (s *site) awaitSchema(id int, primitive string) {
	s.t.Helper()
	s.awaitResponse("GET", fmt.Sprintf("/schemas/ids/%d/schema", id), "", `"`+primitive+`"`)
}

// createWithSchema creates a topic with a record that names a schema.
func (s *site) createWithSchema(topic string, id int) {
	s.create(topic, 1)
	s.produce(topic, string(schemaid.Prefix(id))+"\x02")
}

func (s *site) backUp(topic string, want ...string) (dir string) {
	s.t.Helper()
	dir = s.t.TempDir()
	contains(s.t, s.troupe("topic", "backup", topic, "--to", dir), append(want, "backed up")...)
	return dir
}

func (s *site) restore(args ...string) string {
	return s.troupe(append([]string{"topic", "restore", "--operator", s.http}, args...)...)
}

func TestCopiesBetweenSeparateRegistriesBringSchemasOrWarn(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	east.createWithSchema("pay", east.register("pay-value", "long"))
	east.register("other-value", "string")
	pay, registry := east.backUp("pay"), east.backUp("_schemas")
	contains(t, west.restore(pay), "restored pay", "not part of a backup: ACLs, quotas, users")
	west.awaitSchema(1, "long")
	check(t, equal("the subjects", west.get("/subjects"), `["pay-value"]`))
	contains(t, west.restore(registry), "restored _schemas", "new schemas get ids from 100002 on")
	west.awaitSchema(2, "string")
	west.troupe("cluster", "config", "--set", "schema.registry.min.id=1") // so that the registries conflict

	east.createWithSchema("fees", east.register("fees-value", "int"))
	check(t, equal("the next id", west.register("refunds-value", "float"), 3))
	contains(t, west.restore(registry), "TOPIC_ALREADY_EXISTS")
	fees := east.backUp("fees")
	contains(t, west.restore(fees), "other schemas under the id 3", "--schema-context", "exit status 1")
	contains(t, west.restore(fees, "--as", "bare", "--accept-loss"), "warning: the schemas are not restored", "restored bare")
	contains(t, west.restore(fees, "--as", "apart", "--schema-context", "east"), "/contexts/.east", "restored apart")
	west.awaitResponse("GET", "/contexts/.east/schemas/ids/3/schema", "", `"int"`)
	west.awaitSchema(3, "float")
	east.createWithSchema("foreign", 77)
	foreign := east.backUp("foreign", "the id 77")
	contains(t, west.restore(foreign), "the id 77", "--skip-schemas", "exit status 1")
	contains(t, west.restore(foreign, "--skip-schemas"), "warning", "the id 77", "restored foreign")

	east.register("late-value", "bytes")
	warnings := []string{"other schemas than the source under the id 3", "lacks the id 4"}
	contains(t, west.troupe("import", "--from", east.kafka, "--topic", "fees", "--dry-run"), warnings...)
	contains(t, west.troupe("import", "--from", east.kafka, "--dry-run"), warnings...)
	contains(t, west.linkFails("create", "whole", "--from", east.kafka, "--topic", "_schemas"), "exclude it")
	contains(t, west.troupe("import", "--from", east.kafka, "--topic", "fees"), warnings[0], "--accept-loss", "exit status 1")
	west.link("create", "innocent", "--from", east.kafka, "--topic", "foreign", "--prefix", "other.")
	create := []string{"create", "in", "--from", east.kafka, "--topic", "fees", "--prefix", "east."}
	contains(t, west.linkFails(create...), warnings[0], "--accept-loss")
	contains(t, west.link(append(create, "--accept-loss")...), warnings...)
	poll.NoError(t, func() error {
		return equal("a warning", strings.Contains(west.link("status", "in"), warnings[0]), true)
	})
	checkOvertakenChangeDecidesAgain(west)

	p.East.KillAll()
	p.West.KillAll() // so that only the ledger knows of the conflict
	p.West.StartAll()
	poll.NoError(t, func() error { // a failover does not wait for a ledger without a leader
		said, _ := west.try("failover", "in", "--dry-run")
		return equal("whether the conflict is rejected in "+said, strings.Contains(said, "--accept-loss"), true)
	})
	west.link("failover", "in", "--yes", "--accept-loss")
	west.link("failover", "innocent", "--yes")
}

func checkOvertakenChangeDecidesAgain(s *site) {
	r, rival := schemas.Registry{Client: s.client, Clock: clock.System()}, 0
	check(s.t, r.Change(s.ctx(), func() []record.Record {
		if rival == 0 {
			rival = s.register("rival", "double")
		}
		return r.Catalog.Put(&catalog.Version{Subject: "added", Version: 1, ID: r.Catalog.LastID() + 1, Schema: `"null"`})
	}))
	s.awaitSchema(rival, "double")
	s.awaitSchema(rival+1, "null")
}

func TestFailoverBeforeTheFirstSchemaIsCopiedReusesNoID(t *testing.T) {
	for _, minID := range []string{"1", "500000"} {
		t.Run("both clusters begin at "+minID, func(t *testing.T) {
			p := startPair(t, 1, cluster.Set("schema.registry.min.id", minID))
			east, west := visit(t, p.East), visit(t, p.West)
			west.link("create", "dr", "--from", east.kafka)
			west.link("failover", "dr", "--yes")
			west.link("delete", "dr")
			if lost, got := east.register("a", "int"), west.register("a", "long"); got < lost+100_000 {
				t.Errorf("got the id %d, want one far above %d", got, lost)
			}
		})
	}
}
