package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/long"
)

// unpacked returns a bundle as a tar archive, in which names and contents are plain text.
func unpacked(t *testing.T, path string) string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// expectParts checks that a text has each part, and lacks those that begin with "not ".
func expectParts(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "not "); strings.Contains(got, text) == absent {
			t.Errorf("got %.3000s, want %q", got, part)
		}
	}
}

func TestDoctorShowsEachUserWhatIsPermittedAndBundlesNoSecret(t *testing.T) {
	long.Test(t)
	t.Parallel()
	n, dir := startWithSecrets(t), t.TempDir()
	as := func(user, password, mechanism string) func(line string, want ...string) {
		env := map[string]string{"TROUPE_BOOTSTRAP": n.address("kafka.SASL_PLAINTEXT"), "TROUPE_OPERATOR": n.address("http")}
		config := filepath.Join(t.TempDir(), "client.properties")
		text := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.username=%s\nsasl.password=%s\n", mechanism, user,
			mark+password)
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return func(line string, want ...string) {
			t.Helper()
			line += " --client-config " + config
			expectParts(t, runShell(t, env, mark+"-record\n", strings.Fields(strings.ReplaceAll(line, "DIR", dir))...), want...)
		}
	}
	admin, ann := as("admin", "-jaas", "PLAIN"), as("ann", "-file", "SCRAM-SHA-256")
	admin("topic create orders --set retention.ms=123456789", "not exit")
	admin("produce orders --key "+mark, "not exit")
	as(mark, "-swapped", "PLAIN")("cluster doctor", "rejected the credentials")
	admin("cluster doctor", "a replication factor below 3 in orders", "unsigned token", "the log level is trace",
		"fewer than three nodes", "no rack is set", "not incomplete", "exit 1")
	admin("cluster doctor --bundle DIR/all", "wrote", "not exit")
	admin("cluster doctor --bundle DIR/all", "file exists", "exit 1")
	expectParts(t, unpacked(t, dir+"/all"), "node-1/log.jsonl", "authentication failed", "troupe_wal_syncs_total", "123456789",
		`not "open_files_limit": 0`, `not "linux": ""`, `not "memory": 0`, `not "file_system": ""`, "not "+mark, "not "+n.secrets[1])

	ann("cluster log-level error", "CLUSTER_AUTHORIZATION_FAILED", "exit 1")
	ann("cluster doctor --bundle DIR/denied", "incomplete")
	expectParts(t, unpacked(t, dir+"/denied"), "not node-1/")
	admin("acl add ann describe-configs --cluster", "not exit")
	ann("cluster doctor --bundle DIR/part", "need Alter on the cluster", "topics were examined")
	expectParts(t, unpacked(t, dir+"/part"), "node-1/report.json", "not log.jsonl", "not metrics.txt")

	n.Kill()
	admin("cluster doctor --timeout 1s --bundle DIR/down --operator "+n.address("http"), "start a majority", "not exit")
	expectParts(t, unpacked(t, dir+"/down"), "findings.json", "operator/readyz.txt")
}

func TestDoctorNamesAMinISRAboveTheReplicationFactor(t *testing.T) {
	long.Test(t)
	t.Parallel()
	n := spawn(t, filepath.Join(t.TempDir(), "data"), "--set", "min.insync.replicas=2")
	for _, step := range [][2]string{
		{"topic create orders", "not exit"},
		{"cluster doctor", "exceeds the replication factor, and is capped at it, in orders"},
		{"topic alter orders --set min.insync.replicas=1", "not exit"},
		{"cluster doctor", "not capped"},
	} {
		expectParts(t, runShell(t, nil, "", strings.Fields(step[0]+" -b "+n.addr())...), step[1])
	}
}

func TestLogLevelChangesWhileTheNodeRuns(t *testing.T) {
	t.Parallel()
	n := spawn(t, filepath.Join(t.TempDir(), "data"), "--log-level", "error")
	for _, step := range [][2]string{
		{"", "1     error"}, {"loud", "exit 2"}, {"info --node 7", "there is no node"}, {"INFO --node 1", "1     info"},
		{"--json", `"level": "info"`},
	} {
		expectParts(t, runShell(t, nil, "", strings.Fields("cluster log-level -b "+n.addr()+" "+step[0])...), step[1])
	}
	cl := n.client(t)
	for _, c := range []struct {
		logger, level string
		op            kmsg.IncrementalAlterConfigOp
		validateOnly  bool
		want          error
	}{
		{logger: "kafka.controller", level: "ERROR", want: kerr.InvalidConfig},
		{logger: "root", level: "LOUD", want: kerr.InvalidConfig},
		{logger: "root", op: kmsg.IncrementalAlterConfigOpDelete, want: kerr.InvalidRequest},
		{logger: "root", level: "ERROR", validateOnly: true},
	} {
		req := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: c.validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.logger, Value: &c.level, Op: c.op}},
		}}}
		if resp, err := req.RequestWith(t.Context(), cl); err != nil || kerr.ErrorForCode(resp.Resources[0].ErrorCode) != c.want {
			t.Errorf("%+v: got %+v, %v; want %v", c, resp, err, c.want)
		}
	}
	if err := n.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	n.ExitCode()
	expectParts(t, n.Log(), `not "message":"serving"`, "the log level is changed", "stopping;", `not "level":"debug"`)
}

func TestBundleIsAloneOnStandardOutput(t *testing.T) {
	kafka, _, _ := nodetest.Serve(t)
	for _, format := range []string{"--json=false", "--json"} {
		var out, notes bytes.Buffer
		s := cli.Shell{Out: &out, Err: &notes, Lookup: func(string) (string, bool) { return "", false }}
		code := run(t.Context(), s, []string{"cluster", "doctor", "--bundle", "-", "--bootstrap", kafka, format})
		path := filepath.Join(t.TempDir(), "bundle")
		if err := os.WriteFile(path, out.Bytes(), 0o600); err != nil || code != 0 {
			t.Fatalf("got exit code %d, %v and %s, want a bundle", code, err, &notes)
		}
		expectParts(t, unpacked(t, path), "findings.json", "node-1/report.json")
		expectParts(t, notes.String(), "fewer than three nodes", "wrote the bundle")
	}
}
