//go:build e2e

package guards

import (
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// crowds are loads whose cost must follow their size. Each returns the work that it has caused on a new node, and the most that it may.
var crowds = []struct {
	name, unit string
	run        func(*openNode) (got, most float64)
}{
	{"idle event streams", "allocated bytes", idleStreams},
	{"joins with two subscriptions", "allocated bytes", joinsWithTwoSubscriptions},
	{"a wide transaction", "stored states", wideTransaction},
	{"a subject with many versions", "allocated bytes", manyVersions},
	{"too many ACLs", "created ACLs", tooManyACLs},
}

func TestWorkFollowsTheSizeOfACrowd(t *testing.T) {
	long.Test(t)
	for _, crowd := range crowds {
		t.Run(subtestName(crowd.name), func(t *testing.T) {
			got, most := crowd.run(startOpenNode(t, 4096, "--set", "authorizer.mode=record"))
			t.Logf("%.0f %s, of at most %.0f", got, crowd.unit, most)
			if got > most {
				t.Errorf("got %.0f %s, want at most %.0f", got, crowd.unit, most)
			}
		})
	}
}

// idleStreams counts during a long poll. An idle stream reads again, and sends a comment, at most once in ten seconds.
func idleStreams(n *openNode) (got, most float64) {
	const streams, bytesPerRound, round = 1700, 6 << 10, 10 * time.Second
	n.createTopics(1, "news")
	for range streams {
		if conn, rejection := n.openStream("news"); conn == nil {
			n.t.Fatalf("got %s, want a stream", rejection)
		}
	}
	began := time.Now()
	got = n.allocatedBy(func() { n.web("GET", "/events/news?wait=2", "") })
	return got, float64(streams * bytesPerRound * (1 + time.Since(began)/round))
}

func joinsWithTwoSubscriptions(n *openNode) (got, most float64) {
	const members, topics = 120, 100
	names := make([]string, topics+1)
	for i := range names {
		names[i] = fmt.Sprint("topic-", i)
	}
	n.createTopics(1, names...)
	n.succeed(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
	join := func(group string, subscriptions int) float64 {
		return n.allocatedBy(func() {
			for i := range members {
				n.succeed(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: group, MemberID: fmt.Sprint("member-", i),
					RebalanceTimeoutMillis: 300_000, SubscribedTopicNames: names[:topics+i%subscriptions],
					Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}})
			}
		})
	}
	one := join("one", 1)
	return join("two", 2), 2 * one
}

// wideTransaction has each partition register alone. How many registrations meet depends on the disk, so the bound is generous.
func wideTransaction(n *openNode) (got, most float64) {
	const partitions = 500
	id := "wide"
	n.createTopics(partitions, id)
	n.succeed(produceToAll(id, partitions, smallBatch()))
	n.succeed(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: id, CoordinatorType: 1})
	producer := n.succeed(&kmsg.InitProducerIDRequest{Version: 5, TransactionalID: &id, TransactionTimeoutMillis: 600_000, ProducerID: -1,
		ProducerEpoch: -1}).(*kmsg.InitProducerIDResponse)
	produce := produceToAll(id, partitions, transactionalBatch(producer.ProducerID, producer.ProducerEpoch))
	produce.Version, produce.TransactionID = 12, &id
	n.succeed(produce)
	end := n.succeed(listOffsetsRequest("__transaction_state", logEnd)).(*kmsg.ListOffsetsResponse)
	return float64(end.Topics[0].Partitions[0].Offset), partitions * 3 / 4
}

// manyVersions compares the last registrations of a subject with its first.
func manyVersions(n *openNode) (got, most float64) {
	const versions, counted = 1500, 150
	next := 0
	register := func(count int) {
		for end := next + count; next < end; next++ {
			schema := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"int","default":0}]}`, next)
			poll.NoError(n.t, func() error {
				status, text := n.web("POST", "/subjects/s/versions", fmt.Sprintf(`{"schema":%q}`, schema))
				return poll.Want(status == http.StatusOK, "registering a schema: got %d %s, want 200", status, text)
			})
		}
	}
	register(1)
	first := n.allocatedBy(func() { register(counted) })
	register(versions - 2*counted)
	return n.allocatedBy(func() { register(counted) }), first * 1.25
}

func tooManyACLs(n *openNode) (got, most float64) {
	create := &kmsg.CreateACLsRequest{Version: 3}
	for i := range 10_001 {
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic,
			ResourceName: fmt.Sprint("t", i), ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:ann", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	n.send(create)
	all := n.succeed(&kmsg.DescribeACLsRequest{Version: 3, ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny})
	return float64(len(all.(*kmsg.DescribeACLsResponse).Resources)), 0
}

func TestConnectionsLeaveFilesForLogsAndProbes(t *testing.T) {
	long.Test(t)
	const files, partitions = 1024, 20
	n := startOpenNode(t, files)
	n.createTopics(1, "news")
	n.createTopics(partitions, "orders")
	var streams []net.Conn
	conn, rejection := n.openStream("news")
	for ; conn != nil; conn, rejection = n.openStream("news") {
		streams = append(streams, conn)
	}
	if len(streams) < files/4 || !strings.HasPrefix(rejection, "503") || !strings.Contains(rejection, "limit of open files") {
		t.Fatalf("got %d streams and then %q, want at least %d and a 503 that names the limit", len(streams), rejection, files/4)
	}
	for protocol, connects := range map[string]func() bool{"Kafka": n.connectsByKafka, "NATS": n.connectsByNATS} {
		count := 0
		for count < files && connects() {
			count++
		}
		if count < files/64 {
			t.Errorf("got %d more %s connections beside the streams, want at least %d", count, protocol, files/64)
		}
		n.AwaitLog(protocol + " connections: its logs")
	}
	for range 20 { // silent ones must not keep a probe out
		n.dial(n.HTTP)
	}
	for _, path := range []string{"/healthz", "/readyz", "/metrics", "/admin/balance/status"} {
		poll.NoError(t, func() error {
			status, text := n.web("GET", path, "")
			return poll.Want(status == http.StatusOK, "GET %s: got %d %.200s, want 200", path, status, text)
		})
	}
	n.succeed(produceToAll("orders", partitions, smallBatch()))
	for _, conn := range streams {
		conn.Close()
	}
	poll.Until(t, "there is room again", func() bool {
		conn, _ := n.openStream("news")
		return conn != nil && n.connectsByKafka() && n.connectsByNATS()
	})
}

func TestStreamsOfOnePrincipalKeepNoOtherOut(t *testing.T) {
	long.Test(t)
	n := startOpenNode(t, 512, "--set", `sasl.jaas.config=PlainLoginModule required user_ann="secret" user_bob="secret";`)
	n.createTopics(1, "news")
	as := func(user string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":secret")) + "\r\n"
	}
	var last net.Conn
	conn, rejection := n.openStream("news", as("ann"))
	for ; conn != nil; conn, rejection = n.openStream("news", as("ann")) {
		last = conn
	}
	if !strings.HasPrefix(rejection, "503") || !strings.Contains(rejection, "its share") {
		t.Fatalf("got %q, want a 503 that names the share", rejection)
	}
	last.Close()
	poll.Until(t, "a closed stream makes room", func() bool {
		conn, _ := n.openStream("news", as("ann"))
		return conn != nil
	})
	if conn, rejection := n.openStream("news", as("bob")); conn == nil {
		t.Errorf("got %q for another principal, want a stream", rejection)
	}
}
