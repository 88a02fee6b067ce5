package doctor

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// described returns the configs of a sound node after some changes, as DescribeConfigs has them. An empty value unsets a config.
func described(changes map[string]string) map[string]string {
	static := map[string]string{
		"authorizer.mode": "on", "follower.replication.throttled.rate": "1000",
		"listener.security.protocol.map": "A:SASL_SSL", "auto.create.topics.enable": "false", configs.DeadNodeTimeout: "60000",
		configs.MemoryCheck: "true",
	}
	maps.Copy(static, changes)
	maps.DeleteFunc(static, func(_, value string) bool { return value == "" })
	values := map[string]string{}
	for _, v := range configs.Describe(msg.BrokerResource, configs.Layers{Static: static}) {
		if v.Value != nil {
			values[v.Key.Name] = *v.Value
		}
	}
	return values
}

// soundCluster follows the whole checklist.
func soundCluster() *Examination {
	e := &Examination{at: time.Unix(1e9, 0), cluster: &overview.Cluster{Topics: []kmsg.MetadataResponseTopic{{
		Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1, 2}, ISR: []int32{0, 1, 2}}},
	}}}}
	e.topics = map[string]map[string]string{"orders": {"min.insync.replicas": "2"}, msg.SchemasTopic: {}}
	e.shareGroups = map[string]map[string]string{"jobs": {"errors.deadletterqueue.topic.name": "dlq.jobs"}}
	for id := range int32(4) {
		name := fmt.Sprint("n", id)
		e.cluster.Nodes = append(e.cluster.Nodes, overview.Node{ID: id, Address: name + ":9092", Rack: name, State: overview.Alive})
		e.nodes = append(e.nodes, &node{id, described(nil), &Report{
			Machine: Machine{name, "5.10.0-3", 65536}, Version: "v1", Memory: 1 << 30, CertificateExpires: e.at.AddDate(0, 1, 0),
			Seeds: []string{"n0:9093"}, Directories: []Directory{{"/data", "ext4", 10, 100, false}},
		}})
	}
	return e
}

func TestURLsThatMayHoldCredentialsAreRedacted(t *testing.T) {
	for value, want := range map[string]string{
		"https://a.test/t,https://ann:secret@b.test/t": "https://a.test/t,https://[hidden]@b.test/t",
		"https://secret@a.test/keys":                   "https://[hidden]@a.test/keys",
		"https://a.test/keys?key=secret":               "https://a.test/keys?[hidden]",
		"A://a:9092,B://b:9092":                        "A://a:9092,B://b:9092",
		"User:ann@a.test":                              "User:ann@a.test",
	} {
		if got := valuesOf([]kmsg.DescribeConfigsResponseResourceConfig{{Name: "x", Value: &value}})["x"]; got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

//troupe:norace
func TestEachDeviationFromTheChecklistIsOneFinding(t *testing.T) {
	var e *Examination
	var r *Report
	var p *kmsg.MetadataResponseTopicPartition
	set := func(key, value string) func() {
		return func() {
			for _, n := range e.nodes {
				n.configs = described(map[string]string{key: value})
			}
		}
	}
	for want, deviate := range map[string]func(){
		"problem nodes [] with fewer":             func() { e.cluster.Nodes = e.cluster.Nodes[:2] },
		"problem nodes [] no leader":              func() { e.cluster.Unled = true },
		"problem nodes [1] node 1 is down":        func() { e.cluster.Nodes[1].State = overview.Fenced },
		"warning nodes [0 1] these share":         func() { r.Host = "n0" },
		"problem incomplete []":                   func() { e.nodes[1].report, e.gaps = nil, []error{errors.New("no response")} },
		"warning incomplete [] only 1 of 2":       func() { r.Topics = 2 },
		"problem disks [1] node 1 can't use":      func() { r.ObjectStoreFailing = true },
		"warning disks [] the deletion":           func() { r.DeletionSuspended = true },
		"warning disks [] the cluster has":        func() { r.RestorePoints = RestorePoints{HasStore: true, AgeSeconds: -1} },
		"warning disks [] the newest":             func() { r.RestorePoints = RestorePoints{true, 121, 60, false, nil, false} },
		"warning disks [] restore points have":    func() { r.RestorePoints = RestorePoints{true, 1, 60, true, nil, false} },
		"warning disks [] no restore point can":   func() { r.RestorePoints = RestorePoints{true, 1, 60, false, []string{"t"}, false} },
		"warning racks [1] no rack":               func() { e.cluster.Nodes[1].Rack = "" },
		"warning racks [] the loss":               func() { e.cluster.RackRisks = []overview.RackRisk{{Rack: "a", Metadata: true}} },
		"problem replication [] partitions":       func() { p.Leader = -1 },
		"problem replication [] a replication":    func() { p.Replicas = p.Replicas[:2] },
		"warning replication [2] node 2 has":      func() { p.ISR = p.ISR[:2] },
		"warning replication [] acks=all":         func() { e.topics["orders"]["min.insync.replicas"] = "3" },
		"warning configs [] a Kafka client":       func() { e.topics[msg.SchemasTopic][configs.DeletionProtection] = "false" },
		"warning queues []":                       func() { clear(e.shareGroups["jobs"]) },
		"warning queues [] retention will soon":   func() { r.ExpiringJobs = 3 },
		"warning queues [] finished.retention":    func() { e.topics["orders"][configs.FinishedRetention] = "1000" },
		"warning clocks [1] the clock is 3s":      func() { r.ClockAhead = -3 * time.Second },
		"problem clocks [1] node 1 is sick":       func() { r.ClockAhead, r.Sick = time.Hour, []string{"wrong_clock"} },
		"problem clocks [1] node 1 deletes":       func() { r.ClockUnconfirmed = true },
		"warning disks [1] /data is on an":        func() { r.Directories[0].Anonymous = true },
		"problem disks [1] /data is on tmpfs":     func() { r.Directories[0].FileSystem = "tmpfs" },
		"warning disks [1] /data is on NFS":       func() { r.Directories[0].FileSystem = "NFS" },
		"problem disks [1] 9%":                    func() { r.Directories[0].Free = 9 },
		"problem disks [1] node 1 is sick":        func() { r.Sick = []string{"slow_disk"} },
		"problem disks [1] node 1 has a":          func() { r.Corrupt = true },
		"warning disks [1] the system":            func() { r.Linux = "5.4.0" },
		"warning limits [1] the process may":      func() { r.ActivePartitions = 4000 },
		"warning limits [1] the process has 512":  func() { r.Memory /= 2 },
		"problem listeners [1] open":              func() { e.cluster.Nodes[1].OpenListeners = []string{"peer :9093"} },
		"warning listeners [1] other machines":    func() { e.cluster.Nodes[1].Address = "[::1]:9092" },
		"warning listeners [0 1 2 3] the Kafka":   set("listener.security.protocol.map", "A:SSL,B:SASL_PLAINTEXT"),
		"warning security [0 1 2 3] ACLs":         set("authorizer.mode", "record"),
		"problem security [0 1 2 3] anybody":      set("sasl.oauthbearer.unsecured.tokens", "true"),
		"warning configs [0 1 2 3] client.quota":  set("client.quota.callback.class", "com.example.Quotas"),
		"warning security [1] another password":   func() { r.OtherPasswords = []string{"ann"} },
		"warning certificates [1]":                func() { r.CertificateExpires = e.at.Add(time.Hour) },
		"problem certificates [1]":                func() { r.CertificateExpires = e.at.Add(-time.Hour) },
		"warning certificates [1] a listener's":   func() { r.ListenerCertificates = map[string]time.Time{"a.jks": e.at.Add(time.Hour)} },
		"warning configs [0 1 2 3] a misspelled":  set("auto.create.topics.enable", ""),
		"warning configs [0 1 2 3] the replicas":  set("balancer.dead.node.timeout.ms", ""),
		"warning configs [1] with an empty":       func() { r.Seeds = nil },
		"warning configs [1] the version":         func() { r.Version, e.nodes[1].configs["new.in.v2"] = "v2", "1" },
		`warning configs [1] x differs: "" on [0`: func() { e.nodes[1].configs["x"] = "1" },
	} {
		e = soundCluster()
		r, p = e.nodes[1].report, &e.cluster.Topics[0].Partitions[0]
		deviate()
		got := e.Findings()
		if len(got) != 1 || !strings.HasPrefix(fmt.Sprintln(got[0].Severity, got[0].Check, got[0].Nodes, got[0].Text), want) {
			t.Errorf("got %+v, want only %q", got, want)
		}
	}
}

func TestMinISRThatNeedsARackIsFound(t *testing.T) {
	for minISR, want := range map[string]string{"3": "", "4": `acks=all fails while rack "n0" is down in orders`} {
		e := soundCluster()
		e.cluster.Nodes = append(e.cluster.Nodes, overview.Node{ID: 4, Rack: "n0"})
		e.cluster.Topics[0].Partitions[0].Replicas, e.topics["orders"]["min.insync.replicas"] = []int32{0, 1, 2, 3, 4}, minISR
		var all findings
		all.checkReplication(e)
		got := ""
		for _, f := range all {
			got += f.Text
		}
		if got != want {
			t.Errorf("min.insync.replicas=%s: got %q, want %q", minISR, got, want)
		}
	}
}

func TestMinISRIsLoweredWhileReplicasAreAdded(t *testing.T) {
	short := strings.NewReplacer("`", "", "troupe topic alter t ", "", "--set min.insync.replicas", "min", "--replication-factor 3", "grow")
	for given, want := range map[[2]int]string{
		{1, 0}: "grow", {2, 2}: "grow", {1, 2}: "min=1 grow min=2", {2, 3}: "min=2 grow", {3, 3}: "min=2", {5, 7}: "min=4",
	} {
		if got := short.Replace(strings.Join(replicationSteps("t", given[0], given[1]), " ")); got != want {
			t.Errorf("the factor and min.insync.replicas %v: got %q, want %q", given, got, want)
		}
	}
}

func TestRemediesQuoteNames(t *testing.T) {
	e := soundCluster()
	e.shareGroups["a b;"] = nil
	const want = "`troupe group alter 'a b;' --set errors.deadletterqueue.topic.name=dlq.a-b-`"
	if got := e.Findings()[0].Remedy; !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want at its end %s", got, want)
	}
}
