//go:build e2e

package guards

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/wal/record"
)

const (
	// memoryMiB is what the node is told that it has. At killMiB it is killed, to protect the machine.
	memoryMiB, killMiB = 1024, 1536
	// Only a hang reaches these deadlines. A request of a flood may wait for all the others, and the bystander's may not.
	requestDeadline, bystanderDeadline = 20 * time.Minute, 2 * time.Minute

	// admin is a super user, who sets the node up. bystander is the client that must be served during a flood.
	admin, bystander = "admin", "bystander"
	// existing is the name of a topic that exists, and the name that inputs give to groups and transactional ids.
	existing = "guarded"
)

func passwordOf(user string) string { return "password-of-" + user }

// node is a node with TLS, users and ACLs, whose memory is watched.
type node struct {
	*process.Node
	nats string
	tls  *tls.Config
	// topics has the ids of the topics that have been created.
	topics   map[string][16]byte
	lastPeak atomic.Int64
	watching sync.WaitGroup
}

func startNode(t *testing.T, args ...string) *node {
	t.Helper()
	dir, free := t.TempDir(), ports.Free(t, 1)
	n := &node{nats: free[0], tls: makeCertificates(t, dir), topics: map[string][16]byte{}}
	var users strings.Builder
	for _, user := range slices.Concat([]string{admin, bystander}, unpermitted.users[:], permitted.users[:]) {
		fmt.Fprintf(&users, "%s:%s\n", user, passwordOf(user))
	}
	if err := os.WriteFile(filepath.Join(dir, "users"), []byte(users.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	sasl := ports.Free(t, 1)[0]
	n.Node = process.Start(t, process.Args("--memory", fmt.Sprint(memoryMiB, "MiB"), "--tls", dir, "--kafka", "SASL_SSL="+sasl,
		"--nats", n.nats, "--users", filepath.Join(dir, "users"), "--super-users", admin, "--pprof", "--log-level", "warn",
		"--set", "ssl.client.auth=required", "--set", "group.initial.rebalance.delay.ms=0",
		"--set", "offsets.topic.num.partitions=2", "--set", "transaction.state.log.num.partitions=2"), process.Args(args...))
	n.Bootstrap = sasl
	n.watching.Go(n.watchMemory)
	n.permit(t, bystander, permitted.users[0], permitted.users[1])
	n.createTopic(t, existing)
	n.createTopic(t, bystander)
	for _, topic := range []string{existing, bystander} {
		register := httpRequest{method: "POST", path: "/subjects/" + topic + "-value/versions", body: []byte(`{"schema":"\"string\""}`)}
		await(t, "registering a schema", func() outcome { return n.sendHTTP(admin, register, requestDeadline) })
	}
	for coordinator := range int8(2) { // of groups and of transactions, whose topics the first request creates
		find := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: existing, CoordinatorType: coordinator}
		await(t, "finding a coordinator", func() outcome { return n.request(admin, find, requestDeadline) })
	}
	if got := n.request(unpermitted.users[0], produceRequest(existing, smallBatch()), requestDeadline); got.verdict != denied {
		t.Fatalf("producing without permissions: got %v, want it to be denied", got)
	}
	return n
}

// makeCertificates writes those of a node to dir, and returns the configuration of its clients.
func makeCertificates(t *testing.T, dir string) *tls.Config {
	for _, kind := range []string{"ca", "node"} {
		if out, err := exec.Command(program.Troupe(t), "cert", "--dir", dir, kind).CombinedOutput(); err != nil {
			t.Fatalf("troupe cert %s: %v\n%s", kind, err, out)
		}
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", CurvePreferences: []tls.CurveID{tls.X25519}}
	config.RootCAs.AppendCertsFromPEM(authority)
	return config
}

// await repeats a step of the setup until it succeeds.
func await(t *testing.T, what string, step func() outcome) {
	t.Helper()
	poll.Within(t, bystanderDeadline, func() error {
		got := step()
		return poll.Want(got.verdict == succeeded, "%s: got %v, want success", what, got)
	})
}

// permit gives users all permissions by ACLs. Super users would skip their evaluation.
func (n *node) permit(t *testing.T, users ...string) {
	create := &kmsg.CreateACLsRequest{Version: 3}
	for _, user := range users {
		for resource := kmsg.ACLResourceTypeTopic; resource <= kmsg.ACLResourceTypeUser; resource++ {
			name := "*"
			if resource == kmsg.ACLResourceTypeCluster {
				name = "kafka-cluster"
			}
			create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: resource, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	await(t, "creating ACLs", func() outcome { return n.request(admin, create, requestDeadline) })
}

// createTopic creates a topic with one partition unless it exists, and reports whether it is new. Configs are NAME=VALUE.
func (n *node) createTopic(t *testing.T, name string, configs ...string) bool {
	if _, exists := n.topics[name]; exists {
		return false
	}
	n.createPartitions(t, name, 1, configs...)
	return true
}

// createPartitions creates a topic with that many partitions.
func (n *node) createPartitions(t *testing.T, name string, partitions int32, configs ...string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	response, got := n.sendKafka(admin, create, create.AppendTo(nil), requestDeadline)
	if got.verdict != succeeded {
		t.Fatalf("creating topic %s: got %v, want success", name, got)
	}
	n.topics[name] = response.(*kmsg.CreateTopicsResponse).Topics[0].TopicID
	await(t, "waiting for the leaders of "+name, n.hasOffset(name, partitions, logEnd, 0))
}

// peakMiB returns the most resident memory that a running process has had.
func peakMiB(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	var kib int64
	_, value, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(value, &kib)
	return kib >> 10, err
}

// peak returns the node's peak resident memory in MiB. If the node has exited, that is the last one that was seen.
func (n *node) peak() (mib int64, alive bool) {
	mib, err := peakMiB(n.Pid())
	if err != nil {
		return n.lastPeak.Load(), false
	}
	n.lastPeak.Store(mib)
	return mib, true
}

func (n *node) watchMemory() {
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-n.Exited():
			return
		case <-tick:
			if mib, _ := n.peak(); mib >= killMiB {
				n.Kill()
			}
		}
	}
}

// allocated returns the bytes that the node has allocated since its start.
func (n *node) allocated(t *testing.T) float64 {
	bytes, err := n.metric("go_memstats_alloc_bytes_total")
	if err != nil {
		t.Fatal(err)
	}
	return bytes
}

func (n *node) metric(name string) (number float64, _ error) {
	response, err := n.doHTTP(admin, httpRequest{method: http.MethodGet, path: "/metrics"}, requestDeadline)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil {
		_, value, _ := strings.Cut(string(text), "\n"+name+" ")
		_, err = fmt.Sscan(value, &number)
	}
	if err != nil {
		return 0, fmt.Errorf("reading the metric %s: %w", name, err)
	}
	return number, nil
}

// serveBystander has the bystander use the node, round after round. The returned function ends that after one more round,
// and fails the test if a request has not succeeded.
func (n *node) serveBystander(t *testing.T) (finish func()) {
	stop, result, rounds := make(chan struct{}), make(chan error), 0
	go func() {
		err := n.bystanderRound()
		for last := false; err == nil && !last; rounds++ {
			select {
			case <-stop:
				last = true
			case <-time.After(250 * time.Millisecond):
			}
			err = n.bystanderRound()
		}
		result <- err
	}()
	return func() {
		close(stop)
		err := <-result
		if peak, alive := n.peak(); err != nil && alive {
			t.Errorf("%s: peak %d MiB; after %d rounds, another principal's %v", t.Name(), peak, rounds, err)
		} else if !t.Failed() && (!alive || peak >= memoryMiB) {
			t.Errorf("%s: after the flood: peak %d MiB, running %v; want a running node below %d MiB", t.Name(), peak, alive, memoryMiB)
		}
	}
}

// bystanderRound writes and reads small records in every protocol, and reads a schema.
func (n *node) bystanderRound() error {
	kafka := func(r kmsg.Request) outcome { return n.request(bystander, r, bystanderDeadline) }
	web := func(method, target, body string) outcome {
		path, query, _ := strings.Cut(target, "?")
		return n.sendHTTP(bystander, httpRequest{method: method, path: path, query: query, body: []byte(body)}, bystanderDeadline)
	}
	bus := func(subject, body string, reads bool) outcome {
		return n.sendNATS(bystander, &nats.Msg{Subject: subject, Data: []byte(body)}, reads, bystanderDeadline)
	}
	for _, step := range []struct {
		what string
		do   func() outcome
	}{
		{"Produce", func() outcome { return kafka(produceRequest(bystander, smallBatch())) }},
		{"Fetch", func() outcome { return kafka(fetchRequest(bystander, 1<<10)) }},
		{"NATS publish", func() outcome { return bus(protocol.PublishSubject(bystander), "1", false) }},
		{"NATS fetch", func() outcome { return bus(protocol.FetchSubject(bystander, 0), `{"offset":0,"max_records":1}`, true) }},
		{"POST /events", func() outcome { return web("POST", "/events/"+bystander, "1") }},
		{"GET /events", func() outcome { return web("GET", "/events/"+bystander+"?limit=1", "") }},
		{"GET /subjects", func() outcome { return web("GET", "/subjects/"+bystander+"-value/versions/1", "") }},
	} {
		if got := step.do(); got.verdict != succeeded {
			return fmt.Errorf("%s: got %v, want success", step.what, got)
		}
	}
	return nil
}

func smallBatch() []byte {
	return encodeBatch(record.Gzip, 1, appendRecord(nil, 0, 1, 0), time.Now())
}

// broken returns the outcome of a request whose connection has failed.
func broken(err error) outcome {
	if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
		return outcome{hung, err.Error()}
	}
	return outcome{dropped, err.Error()}
}

var uniqueNames atomic.Int64

// uniqueName returns a new name for a group or a consumer.
func uniqueName() string { return fmt.Sprint("unique", uniqueNames.Add(1)) }
