package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// soundCluster follows the whole checklist.
func soundCluster() *Examination {
	e := &Examination{at: time.Unix(1e9, 0), cluster: &overview.Cluster{Topics: []kmsg.MetadataResponseTopic{{
		Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1, 2}, ISR: []int32{0, 1, 2}}},
	}}}}
	e.topics = map[string]map[string]string{"orders": {"min.insync.replicas": "2"}}
	e.shareGroups = map[string]map[string]string{"jobs": {"errors.deadletterqueue.topic.name": "dlq.jobs"}}
	for id := range int32(4) {
		name := fmt.Sprint("n", id)
		e.cluster.Nodes = append(e.cluster.Nodes, overview.Node{ID: id, Address: name + ":9092", Rack: name, State: overview.Alive})
		e.nodes = append(e.nodes, &node{id, map[string]string{
			"broker.rack": name, "advertised.listeners": name, "authorizer.mode": "on", "follower.replication.throttled.rate": "1000",
			"listener.security.protocol.map": "A:SASL_SSL",
		}, &Report{
			Machine: Machine{name, "5.10.0-3", 65536}, Version: "v1", Memory: 1 << 30, CertificateExpires: e.at.AddDate(0, 1, 0),
			Seeds: []string{"n0:9093"}, Directories: []Directory{{"/data", "ext4", 10, 100}},
		}})
	}
	return e
}

func TestURLsThatMayHoldCredentialsAreRedacted(t *testing.T) {
	for value, want := range map[string]string{
		"https://a.test/t,https://ann:secret@b.test/t": "(redacted)",
		"https://secret@a.test/keys":                   "(redacted)",
		"https://a.test/keys?key=secret":               "(redacted)",
		"A://a:9092,B://b:9092":                        "A://a:9092,B://b:9092",
		"User:ann@a.test":                              "User:ann@a.test",
	} {
		if got := valuesOf([]kmsg.DescribeConfigsResponseResourceConfig{{Name: "x", Value: &value}})["x"]; got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestEachDeviationFromTheChecklistIsOneFinding(t *testing.T) {
	var e *Examination
	var r *Report
	var p *kmsg.MetadataResponseTopicPartition
	set := func(key, value string) func() {
		return func() {
			for _, n := range e.nodes {
				n.configs[key] = value
			}
		}
	}
	for want, deviate := range map[string]func(){
		"problem nodes [] with fewer":            func() { e.cluster.Nodes = e.cluster.Nodes[:2] },
		"problem nodes [] no leader":             func() { e.cluster.Unled = true },
		"problem nodes [1] fenced":               func() { e.cluster.Nodes[1].State = overview.Fenced },
		"warning nodes [0 1] these share":        func() { r.Host = "n0" },
		"problem incomplete []":                  func() { e.nodes[1].report, e.gaps = nil, []error{errors.New("an old release")} },
		"warning incomplete [] only 1 of 2":      func() { r.Topics = 2 },
		"problem disks [1] the object store":     func() { r.ObjectStoreFailing = true },
		"warning racks [1] no rack":              func() { e.cluster.Nodes[1].Rack = "" },
		"warning racks [] the loss":              func() { e.cluster.RackRisks = []overview.RackRisk{{Rack: "a", Metadata: true}} },
		"problem replication [] partitions":      func() { p.Leader = -1 },
		"problem replication [] a replication":   func() { p.Replicas = p.Replicas[:2] },
		"warning replication [] replicas out":    func() { p.ISR = p.ISR[:2] },
		"warning replication [] acks=all":        func() { e.topics["orders"]["min.insync.replicas"] = "3" },
		"warning queues []":                      func() { clear(e.shareGroups["jobs"]) },
		"warning clocks [1] the clock is 3s":     func() { r.ClockAhead = -3 * time.Second },
		"problem clocks [1] the clock is 1h":     func() { r.ClockAhead, r.Sick = time.Hour, []string{"wrong_clock"} },
		"problem clocks [1] no majority":         func() { r.ClockUnconfirmed = true },
		"problem disks [1] /data is on tmpfs":    func() { r.Directories[0].FileSystem = "tmpfs" },
		"warning disks [1] /data is on NFS":      func() { r.Directories[0].FileSystem = "NFS" },
		"problem disks [1] 9%":                   func() { r.Directories[0].Free = 9 },
		"problem disks [1] a disk is slow":       func() { r.Sick = []string{"slow_disk"} },
		"problem disks [1] a corrupt":            func() { r.Corrupt = true },
		"warning disks [1] the system":           func() { r.Linux = "5.4.0" },
		"warning limits [1] the process may":     func() { r.ActivePartitions = 4000 },
		"warning limits [1] the process has 512": func() { r.Memory /= 2 },
		"problem listeners [1] open":             func() { e.cluster.Nodes[1].OpenListeners = []string{"peer :9093"} },
		"warning listeners [1] other machines":   func() { e.cluster.Nodes[1].Address = "[::1]:9092" },
		"warning listeners [0 1 2 3] the Kafka":  set("listener.security.protocol.map", "A:SSL,B:SASL_PLAINTEXT"),
		"warning security [0 1 2 3] ACLs":        set("authorizer.mode", "record"),
		"warning security [0 1 2 3] a node":      set("authorizer.max.staleness.ms", "0"),
		"problem security [0 1 2 3] anybody":     set("sasl.oauthbearer.unsecured.tokens", "true"),
		"warning security [0 1 2 3] principal":   set("principal.builder.class", "com.example.Names"),
		"warning configs [0 1 2 3] client.quota": set("client.quota.callback.class", "com.example.Quotas"),
		"warning security [1] another password":  func() { r.OtherPasswords = []string{"ann"} },
		"warning certificates [1]":               func() { r.CertificateExpires = e.at.Add(time.Hour) },
		"problem certificates [1]":               func() { r.CertificateExpires = e.at.Add(-time.Hour) },
		"warning configs [0 1 2 3] a misspelled": set("auto.create.topics.enable", "true"),
		"warning configs [0 1 2 3] the replicas": set("balancer.dead.node.timeout.ms", "-1"),
		"warning configs [1] with an empty":      func() { r.Seeds = nil },
		"warning configs [] the version":         func() { r.Version, e.nodes[1].configs["new.in.v2"] = "v2", "1" },
		`warning configs [] x differs: "" on [0`: func() { e.nodes[1].configs["x"] = "1" },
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
