//go:build e2e

package console

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// A refusal must not say whether the topic exists.
func TestMessagesNeedTheRightToReadTheirTopic(t *testing.T) {
	c := startCluster(t, cluster.Users(map[string]string{"ops": "secret", "eve": "secret"}), cluster.SuperUsers("ops"))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	send := func(user, method, path, body string) (status int, answer string) {
		q, err := http.NewRequest(method, "https://"+c.Node(1).HTTP+"/console/api/topics"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth(user, "secret")
		a, err := browser.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return a.StatusCode, string(text)
	}
	if status, text := send("ops", "POST", "", `{"name":"secrets"}`); status != http.StatusNoContent {
		t.Fatalf("creating a topic: got status %d: %s", status, text)
	}
	if status, text := send("ops", "POST", "/secrets/messages", `{"value":{"text":"plan"}}`); status != http.StatusOK {
		t.Fatalf("publishing: got status %d: %s", status, text)
	}
	poll.NoError(t, func() error { // the leader may be changing
		status, text := send("ops", "GET", "/secrets/messages", "")
		return poll.Want(status == http.StatusOK && strings.Contains(text, "plan"), "reading as ops: got status %d: %s", status, text)
	})
	for _, path := range []string{"/messages", "/messages/0/0", "/messages/0/0/value", "/download", "/throughput", "/offsets?time=0"} {
		status, text := send("eve", "GET", "/secrets"+path, "")
		other, otherText := send("eve", "GET", "/missing"+path, "")
		if status != http.StatusForbidden || other != status || strings.ReplaceAll(otherText, "missing", "secrets") != text {
			t.Errorf("%s as eve: got status %d: %s, and for a missing topic %d: %s, want the same refusal", path, status, text, other,
				otherText)
		}
	}
	if status, text := send("eve", "GET", "/secrets", ""); status != http.StatusForbidden || !strings.Contains(text, "needs Describe") {
		t.Errorf("the summary as eve: got status %d: %s, want 403 with the missing permission", status, text)
	}
	for _, path := range []string{"connect", "throughput", "topics/secrets/throughput", "topics/secrets/offsets?time=0"} {
		a, err := browser.Get("https://" + c.Node(1).HTTP + "/console/api/" + path)
		if err != nil {
			t.Fatal(err)
		}
		if _ = a.Body.Close(); a.StatusCode != http.StatusUnauthorized { // only the status matters
			t.Errorf("%s without credentials: got status %d, want 401", path, a.StatusCode)
		}
	}
	for _, change := range [][2]string{{"POST", "/secrets/messages"}, {"DELETE", "/secrets"}, {"POST", "/secrets/settings"}} {
		if status, text := send("eve", change[0], change[1], "{}"); status < 400 {
			t.Errorf("%s %s as eve: got status %d: %s, want a refusal", change[0], change[1], status, text)
		}
	}
}

// The node that serves the page asks the other nodes in the name of its user.
func TestPagesShowWhatTheirUserMaySee(t *testing.T) {
	c := startCluster(t, cluster.Nodes(3), cluster.Users(map[string]string{"ops": "secret", "eve": "secret"}), cluster.SuperUsers("ops"))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	type node struct {
		Bytes int64
		State string
	}
	type page struct {
		Partial bool
		Nodes   []node
	}
	show := func(user string) (got page, status int, err error) {
		q, err := http.NewRequest("GET", "https://"+c.Node(2).HTTP+"/console/api/cluster", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth(user, "secret")
		a, err := browser.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		err = json.NewDecoder(a.Body).Decode(&got)
		return got, a.StatusCode, err
	}
	for user, sees := range map[string]struct {
		sizes   bool
		partial bool
	}{"ops": {sizes: true}, "eve": {partial: true}} {
		var got page
		// A node that has just started may not know all others yet, or have no link to them.
		poll.NoError(t, func() (err error) {
			var status int
			got, status, err = show(user)
			alive := len(got.Nodes) == 3 && !slices.ContainsFunc(got.Nodes, func(n node) bool { return n.State != "alive" })
			return poll.Want(err == nil && alive,
				"%s: got status %d, the nodes %+v and error %v, want 3 that are alive", user, status, got.Nodes, err)
		})
		if got.Partial != sees.partial {
			t.Errorf("%s: got partial %v, want %v", user, got.Partial, sees.partial)
		}
		for i, n := range got.Nodes {
			if (n.Bytes >= 0) != sees.sizes || n.State != "alive" {
				t.Errorf("%s: got %+v for node %d, want that it is alive, and that its size is known: %v", user, n, i+1, sees.sizes)
			}
		}
	}
}

// These requests have no counterpart in Kafka's protocol, so the console checks the rights itself.
func TestChangesOfTheClusterNeedRights(t *testing.T) {
	c := startCluster(t, cluster.Users(map[string]string{"ops": "secret", "eve": "secret"}), cluster.SuperUsers("ops"))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	for _, request := range []string{
		"POST nodes/1/drain", "POST nodes/1/undrain", "POST balance", "POST leaders", "GET groups/billing/why", "GET transactions/mover",
		"POST transactions/mover/abort", "DELETE groups/billing", "GET throughput", "GET links", "GET links/dr",
	} {
		method, path, _ := strings.Cut(request, " ")
		for _, user := range []string{"eve", "ops"} {
			q, err := http.NewRequest(method, "https://"+c.Node(1).HTTP+"/console/api/"+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			q.SetBasicAuth(user, "secret")
			a, err := browser.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			_ = a.Body.Close() // only the status matters
			if refused := a.StatusCode == http.StatusForbidden; refused != (user == "eve") {
				t.Errorf("%s by %s: got status %d, want that it is refused: %v", request, user, a.StatusCode, user == "eve")
			}
		}
	}
}
