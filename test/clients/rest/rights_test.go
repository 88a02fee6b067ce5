//go:build e2e

package rest

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/http/rest"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// bodies are valid bodies for the routes that end like this.
var bodies = map[string]string{
	"/topics/{topic}": `{"records":[{"value":1}]}`, "/partitions/{partition}": `{"records":[{"value":1}]}`, "/events/{topic}": `{"value":1}`,
	"/consumers/{group}": `{"name":"x","format":"json"}`, "/subscription": `{"topics":["hidden"]}`,
	"/assignments": `{"partitions":[{"topic":"hidden","partition":0}]}`, "/positions/beginning": `{"partitions":[{"topic":"hidden","partition":0}]}`,
	"/positions/end": `{"partitions":[{"topic":"hidden","partition":0}]}`, "/positions": `{"offsets":[{"topic":"hidden","partition":0,"offset":0}]}`,
	"/offsets": `{"offsets":[{"topic":"hidden","partition":0,"offset":0}],"partitions":[{"topic":"hidden","partition":0}]}`,
	"/ack":     `{"acks":[{"receipt":"hidden:0:0:w","outcome":"accept"}]}`,
}

func bodyFor(path string) string {
	for end, body := range bodies {
		if strings.HasSuffix(path, end) {
			return body
		}
	}
	return ""
}

// Both users lack every right to the topic. The second one may use the group, so that its requests get further.
func TestNoRouteShowsOrChangesWhatAUserHasNoRightTo(t *testing.T) {
	t.Parallel()
	users := map[string]string{"ops": "secret", "ann": "secret", "member": "secret"}
	c := start(t, 1, cluster.Users(users), cluster.SuperUsers("ops"))
	ops := as(t, c, "ops", "secret")
	ops.want(http.StatusOK, `"offset":0`, "POST", "/topics/hidden", `{"records":[{"value":"treasure"}]}`, "Content-Type", typeJSON)
	allowGroup(t, c)
	routes := decode[rest.OpenAPI](t, ops.want(http.StatusOK, "paths", "GET", "/openapi.json", "")).Paths
	member := as(t, c, "member", "secret")
	member.want(http.StatusOK, "x", "POST", "/consumers/g", `{"name":"x","format":"json","auto.offset.reset":"earliest"}`, "Content-Type", typeV2)
	tried := 0
	for _, user := range []caller{as(t, c, "ann", "secret"), member} {
		for path, methods := range routes {
			for method := range methods {
				if method == "delete" && strings.HasSuffix(path, "{consumer}") {
					continue // the user's own consumer is needed by other routes
				}
				contentType := typeV2
				if strings.HasPrefix(path, "/topics/") || strings.HasPrefix(path, "/events/") {
					contentType = typeJSON
				}
				if strings.HasPrefix(path, "/events/") {
					contentType = "application/json"
				}
				at := strings.NewReplacer("{topic}", "hidden", "{partition}", "0", "{group}", "g", "{consumer}", "x",
					"{topics}", "hidden", "{receipt}", "hidden:0:0:w").Replace(path)
				if strings.Contains(at, "{") {
					t.Fatalf("%s has a parameter without a value", at)
				}
				a := user.send(strings.ToUpper(method), at, bodyFor(path), "Content-Type", contentType)
				sent := strings.HasSuffix(path, "/subscription") || strings.HasSuffix(path, "/assignments") // by the user, to the same path
				if a.status < 400 && regexp.MustCompile(`hidden|treasure`).MatchString(a.body) && !sent {
					t.Errorf("%s, %s %s: got %d %.300s, which shows the topic", user.user, method, at, a.status, a.body)
				}
				tried++
			}
		}
	}
	if tried < 40 {
		t.Errorf("only %d requests were described", tried)
	}
	const consumer = "/consumers/g/instances/x"
	for _, way := range []string{"/subscription", "/assignments"} {
		member.send("DELETE", consumer+"/subscription", "")
		member.send("POST", consumer+way, bodies[way], "Content-Type", typeV2)
		member.want(http.StatusForbidden, "40301", "GET", consumer+"/records", "", "Accept", typeJSON)
	}
	ops.want(http.StatusOK, `"end_offset":1}`, "GET", "/topics/hidden/partitions/0/offsets", "")

	ops.want(http.StatusNoContent, "", "DELETE", "/console/api/topics/hidden", "")
	ops.publish("hidden", 1, "1")
	member.want(http.StatusForbidden, "40301", "POST", consumer+"/offsets", `{"offsets":[{"topic":"hidden","partition":0,"offset":0}]}`)
	if got := member.send("POST", consumer+"/offsets", "").header.Get("Warning"); strings.Contains(got, "hidden") {
		t.Errorf("got the warning %q, want none about a topic that the user may not describe", got)
	}
}

// allowGroup lets the user member use the group g.
func allowGroup(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLSConfig()),
		kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	rule := kadm.NewACLs().Groups("g").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:member").AllowHosts()
	if _, err := kadm.NewClient(cl).CreateACLs(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
}
