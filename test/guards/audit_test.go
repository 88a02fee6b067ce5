//go:build e2e

package guards

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/audit"
)

const auditFile = "testdata/audit.txt"

// readsByForm matches the entries that need no line in auditFile to be known as reads.
var readsByForm = regexp.MustCompile(`^(http GET |kafka (Describe|List)|kafka \w+Describe$|nats .*\.(describe|list))`)

// auditStep is a line of auditFile. It has no want if its entry is no administrative change.
type auditStep struct {
	entry, input string
	want         []string
}

func (s auditStep) fails() bool {
	return s.want != nil && (s.want[0] == "rejected" || strings.HasPrefix(s.want[0], "failed"))
}

func readAuditFile(t *testing.T) (all []auditStep) {
	text, err := os.ReadFile(auditFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Split(strings.TrimSpace(line), " | "); fields[0] != "" && fields[0][0] != '#' {
			step := auditStep{entry: fields[0]}
			if len(fields) > 1 {
				step.want, step.input = strings.Split(fields[1], "; "), strings.Join(fields[2:], "")
			}
			all = append(all, step)
		}
	}
	return all
}

// TestClientsWithoutCredentialsGetOnlyWhatTheManualSays holds that accessFile has every entry that a node serves.
func TestEveryEntryIsAuditedOrKnownToChangeNothing(t *testing.T) {
	steps, entries := readAuditFile(t), readAccessFile(t)
	for entry := range entries {
		if !readsByForm.MatchString(entry) && !slices.ContainsFunc(steps, func(s auditStep) bool { return s.entry == entry }) {
			t.Errorf("%q is not in %s: add it, with its line in the audit log if it is an administrative change", entry, auditFile)
		}
	}
	for _, s := range steps {
		if _, served := entries[s.entry]; !served {
			t.Errorf("%s has %q, which the node does not serve", auditFile, s.entry)
		}
		if s.want != nil && !slices.ContainsFunc(steps, func(other auditStep) bool { return other.entry == s.entry && other.fails() }) {
			t.Errorf("%s has no step in which %q fails: add one", auditFile, s.entry)
		}
	}
}

func TestEveryChangeWritesOneAuditLineAtAnyLogLevel(t *testing.T) {
	t.Parallel()
	n := startNode(t, "--log-level", "error", "--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1")
	author := &auditedUser{node: n, name: permitted.users[0]}
	for _, loaded := range []kmsg.Request{&kmsg.ListGroupsRequest{}, &kmsg.ListTransactionsRequest{}} {
		await(t, "loading the coordinators", func() outcome { return n.request(admin, loaded, requestDeadline) })
	}
	var want, causes []string
	for _, s := range readAuditFile(t) {
		if s.want == nil {
			continue
		}
		response := author.send(t, s)
		cause := fmt.Sprintf("%s, with the response %v", s.entry, response)
		if response.verdict != succeeded && strings.HasPrefix(s.want[0], "ok") && !strings.HasSuffix(s.want[0], ")") {
			t.Errorf("%s: want success", cause)
		}
		if response.verdict == succeeded && s.fails() {
			t.Errorf("%s: want a failure", cause)
		}
		for _, line := range slices.DeleteFunc(s.want, func(line string) bool { return line == "nothing" || line == "rejected" }) {
			want, causes = append(want, line), append(causes, cause)
		}
	}
	if err := n.Stop(); err != nil { // so that the log is complete
		t.Fatal(err)
	}
	got := author.lines(t)
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			t.Fatalf("line %d, by %s: got\n%s\nwant\n%s", i+1, causes[min(i, len(want)-1)], strings.Join(got[i:], "\n"),
				strings.Join(want[i:min(i+1, len(want))], ""))
		}
	}
	for _, secret := range []string{"hush", base64.StdEncoding.EncodeToString(author.token.HMAC)} {
		if strings.Contains(n.Log(), secret) {
			t.Errorf("the log has the secret %q", secret)
		}
	}
}

// auditedUser sends the steps of auditFile.
type auditedUser struct {
	*node
	name string
	// token is the last one that the user has created with Kafka's API.
	token kmsg.CreateDelegationTokenResponse
}

func (u *auditedUser) send(t *testing.T, s auditStep) outcome {
	input := strings.NewReplacer("$TOKEN", u.token.TokenID, "$HMAC", base64.StdEncoding.EncodeToString(u.token.HMAC)).Replace(s.input)
	protocol, entry, _ := strings.Cut(s.entry, " ")
	if protocol == "kafka" {
		return u.sendJSONAsKafka(t, entry, input)
	}
	method, target, _ := strings.Cut(entry, " ")
	if protocol == "nats" {
		target = entry
	}
	if input != "" && !strings.ContainsAny(input[:1], `{"`) {
		target, input, _ = strings.Cut(input, " ")
	}
	if protocol == "nats" {
		return u.sendNATS(u.name, &nats.Msg{Subject: target, Data: []byte(input)}, false, bystanderDeadline)
	}
	path, query, _ := strings.Cut(target, "?")
	return u.sendHTTP(u.name, httpRequest{method: method, path: path, query: query, body: []byte(input)}, bystanderDeadline)
}

func (u *auditedUser) sendJSONAsKafka(t *testing.T, api, input string) outcome {
	key := int16(0)
	for kmsg.NameForKey(key) != api {
		key++
	}
	r := kmsg.RequestForKey(key)
	if err := json.Unmarshal([]byte(input), r); err != nil {
		t.Fatalf("%s: the request for %s: %v", auditFile, api, err)
	}
	response, got := u.sendKafka(u.name, r, r.AppendTo(nil), bystanderDeadline)
	if token, is := response.(*kmsg.CreateDelegationTokenResponse); is && token.ErrorCode == 0 {
		u.token = *token
	}
	return got
}

// lines returns the changes that the log has of the user, as auditFile has them.
func (u *auditedUser) lines(t *testing.T) (all []string) {
	for text := range strings.Lines(u.Log()) {
		var line struct {
			Level, Principal, Client, Action, Resource, Name, Outcome string
			Details                                                   []string
		}
		if json.Unmarshal([]byte(text), &line) != nil || line.Action == "" || line.Principal == "User:"+admin {
			continue
		}
		if line.Level != "info" || line.Principal != "User:"+u.name || line.Client != "127.0.0.1" {
			t.Errorf("got %s, want the level info, the principal User:%s and the client 127.0.0.1", text, u.name)
		}
		if line.Resource == audit.Token {
			line.Name = "ID"
		}
		words := slices.Concat([]string{line.Outcome, line.Action, line.Resource, line.Name}, line.Details)
		all = append(all, strings.ReplaceAll(strings.Join(strings.Fields(strings.Join(words, " ")), " "), u.name, "AUTHOR"))
	}
	return all
}
