//go:build e2e

package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/cluster"
)

// Any node takes records for all partitions, wherever these are led.
func TestKafkaClientsReadWhatIsPublishedOverHTTP(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	k := connect(t, c)
	create(t, k, "orders", 6)
	awaitTopic(t, c, "orders", 6)
	want := map[string]string{}
	for _, n := range c.All() {
		h := call(t, n)
		for i := range 10 {
			key, value := fmt.Sprintf("%d-%d", n.ID, i), fmt.Sprintf(`{"apples":%d}`, i)
			want[`"`+key+`"`] = value
			h.want(http.StatusOK, `"error_code":null`, "POST", "/topics/orders", fmt.Sprintf(`{"records":[{"key":%q,"value":%s}]}`, key, value),
				"Content-Type", typeJSON)
		}
	}
	for _, m := range read(t, k, "orders") {
		if got := string(m.Value); got != want[string(m.Key)] {
			t.Errorf("key %s: got %s, want %s", m.Key, got, want[string(m.Key)])
		}
		delete(want, string(m.Key))
	}
	if len(want) > 0 {
		t.Errorf("these were acknowledged, and are missing: %v", want)
	}
}

func TestBytesAndNullArriveAsTheyAre(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	call(t, c.Node(1)).want(http.StatusOK, `"offset":2`, "POST", "/topics/raw",
		`{"records":[{"key":"AAE=","value":"/w=="},{"key":"AAE=","value":null},{"value":""}]}`, "Content-Type", typeBinary)
	var got []string
	for _, m := range read(t, connect(t, c), "raw") {
		got = append(got, fmt.Sprintf("%q %v %q %v", m.Key, m.Key == nil, m.Value, m.Value == nil))
	}
	want := []string{`"\x00\x01" false "\xff" false`, `"\x00\x01" false "" true`, `"" true "" false`}
	if strings.Join(got, "; ") != strings.Join(want, "; ") {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRefusedRequestsPublishNothing(t *testing.T) {
	t.Parallel()
	c := start(t, 1, cluster.Set("auto.create.topics.enable", "false"))
	k, h := connect(t, c), call(t, c.Node(1))
	create(t, k, "t", 1)
	for _, c := range []struct {
		name, path, kind, body string
		status, code           int
	}{
		{"no topic", "/topics/missing", typeJSON, `{"records":[{"value":1}]}`, 404, 40401},
		{"a name that no topic has", "/topics/a%20b", typeJSON, `{"records":[{"value":1}]}`, 422, 422},
		{"a topic that clients don't write to", "/topics/__consumer_offsets", typeJSON, `{"records":[{"value":1}]}`, 422, 422},
		{"no partition", "/topics/t/partitions/1", typeJSON, `{"records":[{"value":1}]}`, 404, 40402},
		{"a negative partition", "/topics/t", typeJSON, `{"records":[{"value":1,"partition":-1}]}`, 422, 42203},
		{"no records", "/topics/t", typeJSON, `{}`, 422, 42203},
		{"half a body", "/topics/t", typeJSON, `{"records":[{"value":1}`, 422, 422},
		{"one value that is not in base64", "/topics/t", typeBinary, `{"records":[{"value":"AAAA"},{"value":"a"}]}`, 422, 42203},
		{"another type", "/topics/t", "text/plain", `{"records":[{"value":1}]}`, 415, 415},
		{"a large body", "/topics/t", typeJSON, `{"records":[{"value":"` + strings.Repeat("x", 4<<20) + `"}]}`, 413, 413},
	} {
		a := h.send("POST", c.path, c.body, "Content-Type", c.kind)
		got := decode[struct {
			Code    int    `json:"error_code"`
			Message string `json:"message"`
		}](t, a)
		if a.status != c.status || got.Code != c.code || got.Message == "" {
			t.Errorf("%s: got %d %s, want status %d, code %d and a sentence", c.name, a.status, a.body, c.status, c.code)
		}
	}
	if got := read(t, k, "t"); len(got) > 0 {
		t.Errorf("%d records were published", len(got))
	}
}

// A record that fails does not keep the others of its request from being published.
func TestEachRecordHasItsOutcome(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	h := call(t, c.Node(1))
	large := strings.Repeat("x", 1<<20)
	a := h.want(http.StatusOK, "", "POST", "/topics/t", `{"records":[{"value":"`+large+`"},{"value":1,"partition":7},{"value":2}]}`,
		"Content-Type", typeJSON)
	got := decode[struct {
		Offsets []struct {
			Offset *int64
			Code   *int `json:"error_code"`
		}
	}](t, a).Offsets
	if len(got) != 3 || got[0].Code == nil || got[1].Code == nil || got[2].Offset == nil || *got[2].Offset != 0 {
		t.Errorf("got %s, want an error for the large record and for partition 7, and offset 0 for the last", a.body)
	}
}

// A page that a browser shows must not use the rights of its machine, or of its user.
func TestPagesOfOtherSitesPublishNothing(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	call(t, c.Node(1)).want(http.StatusForbidden, "40301", "POST", "/topics/t", `{"records":[{"value":1}]}`, "Content-Type", typeJSON,
		"Origin", "http://example.com", "Sec-Fetch-Site", "cross-site")
}

func TestRightsOverHTTPAreThoseOfTheUser(t *testing.T) {
	t.Parallel()
	c := start(t, 1, cluster.Users(map[string]string{"ops": "secret", "ann": "secret"}), cluster.SuperUsers("ops"))
	const body = `{"records":[{"value":1}]}`
	ops, ann, nobody := as(t, c, "ops", "secret"), as(t, c, "ann", "secret"), as(t, c, "", "")
	ops.want(http.StatusOK, `"offset":0`, "POST", "/topics/t", body, "Content-Type", typeJSON)
	for _, topic := range []string{"t", "missing"} { // a refusal does not tell which one exists
		ann.want(http.StatusForbidden, "40301", "POST", "/topics/"+topic, body, "Content-Type", typeJSON)
		ann.want(http.StatusForbidden, "40301", "GET", "/topics/"+topic, "")
		ann.want(http.StatusForbidden, "40301", "GET", "/topics/"+topic+"/partitions/0/offsets", "")
		nobody.want(http.StatusUnauthorized, "40101", "POST", "/topics/"+topic, body, "Content-Type", typeJSON)
	}
	ann.want(http.StatusOK, "[]", "GET", "/topics", "")
	ops.want(http.StatusOK, `"t"`, "GET", "/topics", "")
	ops.want(http.StatusOK, `{"beginning_offset":0,"end_offset":1}`, "GET", "/topics/t/partitions/0/offsets", "")
}
