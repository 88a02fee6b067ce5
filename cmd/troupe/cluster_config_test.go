package main

import (
	"strings"
	"testing"
)

func TestBrokerConfigsAreSetShownAndUnset(t *testing.T) {
	t.Parallel()
	kafka, http, _ := serveNode(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
	for _, step := range [][2]string{
		{"--set log.retention.ms=1h", "altered log.retention.ms"},
		{"", "log.retention.ms 3600000 cluster 1"},
		{"--node 1 --set log.retention.ms=5000", "altered"},
		{"--set log.retention.ms=6000", "the nodes [1] keep their own value of log.retention.ms"},
		{"--node 1", "log.retention.ms 5000 node 1"},
		{"--node 1 --unset log.retention.ms", "altered"},
		{"", "log.retention.ms 6000 cluster 1"},
		{"--all", "min.insync.replicas 1 default 1"},
		{"--node 1 --set ssl.client.auth=required", "ssl.client.auth is stored, but has no effect"},
		{"--all", "ssl.client.auth none default 1"},
		{"--set follower.replication.throttled.rate=50MiB", "is sent as 52428800"},
		{"--set follower.replication.throttled.rate=50MB", "with KiB, MiB, GiB or TiB"},
		{"--set remote.log.manager.fetch.max.bytes.per.second=1MiB", "is sent as 1048576"},
		{"--set log.cleaner.io.max.bytes.per.second=1e7", "altered"},
		{"--set log.retention.ms=soon", "exit 1"},
		{"--set log.retension.ms=1", "not a broker config"},
		{"--unset log.retension.ms", "not a broker config"},
		{"--set node.id=5", "exit 1"},
		{"--node 7", "node 7 is down or does not exist"},
	} {
		got := runShell(t, env, "", strings.Fields("cluster config "+step[0])...)
		if !strings.Contains(strings.Join(strings.Fields(got), " "), step[1]) {
			t.Errorf("cluster config %s: got %q, want %q in it", step[0], got, step[1])
		}
	}
}

func TestSettingAConfigWithoutEffectWarns(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	const set, warning = " --set unclean.leader.election.enable=true", "unclean.leader.election.enable has no effect in Troupe: raft elects"
	for _, command := range []string{"topic create notes", "topic alter notes", "topic fork notes copy", "cluster config", "config"} {
		got := runShell(t, test.env, "", strings.Fields(command+set)...)
		if strings.Count(got, "! warning: "+warning) != 1 || strings.Contains(got, "\nexit ") {
			t.Errorf("%s: got %s, want success with one warning %q", command, got, warning)
		}
	}
	test.wantHTTP("POST /console/api/topics/notes/settings", `{"unclean.leader.election.enable":"true"}`, "200", warning)
	test.wantHTTP("POST /console/api/topics/notes/settings", `{"unclean.leader.election.enable":null,"retention.ms":"1000"}`, "204")
	test.wantHTTP("POST /console/api/settings?node=1", `{"ssl.client.auth":"required"}`, "200", "ssl.client.auth is stored, but has no effect")
}
