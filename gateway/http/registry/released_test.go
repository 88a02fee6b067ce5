package registry

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/wal/record"
)

// rows returns the columns of each line of a file in testdata, without the comment at its top.
func rows(t *testing.T, name string) (all [][]string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		all = append(all, strings.Split(line, "\t"))
	}
	return all
}

func topicWith(records ...[]string) *memory {
	topic := &memory{id: 1}
	for _, r := range records {
		topic.add(record.Record{Key: []byte(r[0]), Value: []byte(r[1])})
	}
	return topic
}

// The subjects of the release have several versions that are equivalent now, in both orders.
func TestIDsOfAnEarlierReleaseStay(t *testing.T) {
	n := serve(t, topicWith(rows(t, "schemas-28375a93.txt")...))
	for _, row := range rows(t, "ids-28375a93.txt") {
		var got struct{ ID int }
		status, text := n.ask("POST", row[1], row[2])
		if err := json.Unmarshal([]byte(text), &got); err != nil || strconv.Itoa(got.ID) != row[0] {
			t.Errorf("POST %s %s: got %d %s, want the id %s", row[1], row[2], status, text, row[0])
		}
	}
}

func TestSchemaOfASubjectKeepsItsID(t *testing.T) {
	n := serve(t, topicWith(
		[]string{`{"keytype":"SCHEMA","subject":"empty","version":1}`, `{"id":1,"schemaType":"PROTOBUF","schema":""}`},
		[]string{`{"keytype":"SCHEMA","subject":"s","version":1}`, `{"id":2,"schema":"\"int\""}`},
		[]string{`{"keytype":"SCHEMA","subject":"s","version":2}`, `{"id":3,"schema":"\"int\"",` + encrypt + `}`},
		[]string{`{"keytype":"SCHEMA","subject":"latest","version":1}`, `{"id":4,"schema":"\"int\""` + references("a s -1") + `}`},
		[]string{`{"keytype":"SCHEMA","subject":"ruled","version":1}`, `{"id":5,"schema":"\"long\""}`},
		[]string{`{"keytype":"CONFIG","subject":"ruled"}`, `{"overrideRuleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT"}]}}`}))
	for _, c := range []struct{ subject, body, want string }{
		{"empty", `{"schemaType":"PROTOBUF","schema":""}`, `"id":1`},
		{"s", bodyOf(`"int"`, `,"version":3`), `"id":2`},
		{"s", bodyOf(`"int"`, `,"version":9`), `"id":2`},
		{"latest", bodyOf(`"int"`, references("a s -1")), `"id":4`},
		{"ruled", bodyOf(`"long"`, ""), `"id":5`},
	} {
		n.has("POST", "/subjects/"+c.subject, c.body, 200, c.want)
		n.has("POST", "/subjects/"+c.subject+"/versions", c.body, 200, c.want)
	}
}
