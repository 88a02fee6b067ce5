package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestBrokerConfigsAreSetShownAndUnset(t *testing.T) {
	t.Parallel()
	kafka, http, _ := nodetest.Serve(t)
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
		{"--node 1 --set ssl.client.auth=required", "Set it where the node is started"},
		{"--node 1 --set sasl.jaas.config=other", "Set it where the node is started"},
		{"--set producer.id.expiration.ms=5000", "Set it where the node is started"},
		{"--node 1 --set ssl.client.auth=none --set ssl.enabled.protocols=TLSv1.2,TLSv1.3", "altered"},
		{"--node 1 --unset ssl.client.auth", "altered"},
		{"--all", "ssl.client.auth none default 1"},
		{"--set follower.replication.throttled.rate=50MiB", "is sent as 52428800"},
		{"--set follower.replication.throttled.rate=50MB", "with KiB, MiB, GiB or TiB"},
		{"--set remote.log.manager.fetch.max.bytes.per.second=1MiB", "is sent as 1048576"},
		{"--set log.cleaner.io.max.bytes.per.second=1e7", "altered"},
		{"--set log.retention.ms=soon", "exit 1"},
		{"--set log.retension.ms=1", "not a broker config"},
		{"--unset log.retension.ms", "not a broker config"},
		{"--unset listener.name.other.no.such.config", "not a broker config"},
		{"--unset log.retention.bytes", "log.retention.bytes was not set for the cluster"},
		{"--node 1 --unset log.retention.ms", "log.retention.ms was not set for node 1"},
		{"--dry-run", "need --set or --unset"},
		{"--set node.id=5", "exit 1"},
		{"--node 7", "there is no node 7"},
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
}

func TestConfigThatIsReadAtTheStartAcceptsOnlyItsRunningValue(t *testing.T) {
	t.Parallel()
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Static["ssl.client.auth"], o.Static["ssl.key.password"] = "required", "hush"
		o.Static["listener.name.other.ssl.client.auth"] = "requested"
	})
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_OPERATOR": http}}
	test.wantHTTP("POST /console/api/settings?node=1", `{"ssl.client.auth":"none"}`, "Set it where the node is started")
	test.wantHTTP("POST /console/api/settings?node=1", `{"ssl.client.auth":"required","ssl.key.password":"hush"}`, "204")
	test.wantHTTP("POST /console/api/settings?node=1", `{"listener.name.other.ssl.client.auth":"requested"}`, "204")
	test.wantHTTP("POST /console/api/settings?node=1", `{"listener.name.other.ssl.client.auth":"required"}`, "Cannot update")
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	resource := func(name, key, value string) kmsg.AlterConfigsRequestResource {
		return kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name,
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}
	}
	q := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{
		resource("1", "ssl.key.password", "other"), resource("", "log.retention.ms", "1000")}}
	r, err := q.RequestWith(t.Context(), cl.Broker(1))
	if err != nil || len(r.Resources) != 2 || r.Resources[0].ErrorCode != kerr.InvalidRequest.Code || r.Resources[1].ErrorCode != 0 {
		t.Errorf("replacing configs: got %+v, %v, want INVALID_REQUEST only for the first resource", r, err)
	}
}

// The command asks for a node's stored configs whenever the node itself has not described its own.
func TestStoredConfigsOfANodeNeedThePermissionToDescribeConfigs(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	s.want("admin", "cluster config --node 1 --set log.roll.ms=7654321", "-exit")
	s.want("admin", "acl add ann describe --cluster", "-exit")
	s.want("ann", "cluster config --node 1", "-7654321", "exit 1")
	s.want("admin", "acl add ann describe-configs --cluster", "-exit")
	s.want("ann", "cluster config --node 1", "7654321", "-exit")
}
