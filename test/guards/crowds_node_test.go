//go:build e2e

package guards

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/scratch"
)

// openNode is a node without TLS and authentication, whose work would hide that of a crowd.
type openNode struct {
	*process.Node
	t     *testing.T
	nats  string
	kafka net.Conn
}

// startOpenNode starts a node that may open that many files.
func startOpenNode(t *testing.T, files int, args ...string) *openNode {
	n := &openNode{t: t, nats: ports.Free(t, 1)[0]}
	n.Node = process.Start(t, process.Dir(scratch.Dir(t)), process.OpenFiles(files), process.Args("--nats", n.nats,
		"--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1"), process.Args(args...))
	n.kafka = n.dial(n.Bootstrap)
	return n
}

// dial returns a connection that is closed at the end of the test.
func (n *openNode) dial(address string) net.Conn {
	n.t.Helper()
	conn, err := net.DialTimeout("tcp", address, bystanderDeadline)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(requestDeadline))
	return conn
}

// send sends a request on the node's first connection.
func (n *openNode) send(r kmsg.Request) kmsg.Response {
	n.t.Helper()
	response, err := roundTrip(n.kafka, r, r.AppendTo(nil))
	if err != nil {
		n.t.Fatalf("%s: %v", kmsg.NameForKey(r.Key()), err)
	}
	return response
}

// succeed repeats a request until it succeeds.
func (n *openNode) succeed(r kmsg.Request) (response kmsg.Response) {
	n.t.Helper()
	await(n.t, kmsg.NameForKey(r.Key()), func() outcome {
		response = n.send(r)
		return judgeKafka(response)
	})
	return response
}

func (n *openNode) createTopics(partitions int32, names ...string) {
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000}
	for _, name := range names {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1})
	}
	n.succeed(create)
}

// produceToAll returns a request with a batch for each partition.
func produceToAll(topic string, partitions int32, batch []byte) *kmsg.ProduceRequest {
	r := produceRequest(topic, batch).(*kmsg.ProduceRequest)
	for p := int32(1); p < partitions; p++ {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	return r
}

// transactionalBatch returns the first batch of a producer.
func transactionalBatch(producer int64, epoch int16) []byte {
	const crcAt, crcEnd, transactional = 17, 21, 1 << 4
	var batch kmsg.RecordBatch
	_ = batch.ReadFrom(smallBatch())
	batch.Attributes, batch.ProducerID, batch.ProducerEpoch, batch.FirstSequence = batch.Attributes|transactional, producer, epoch, 0
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// web sends a request on a new connection, and returns the status and the body.
func (n *openNode) web(method, path, body string) (int, string) {
	n.t.Helper()
	q, err := http.NewRequest(method, "http://"+n.HTTP+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: bystanderDeadline}
	response, err := client.Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// openStream returns the connection of a new event stream, or nil and the response that rejects it. Each header ends in CRLF.
func (n *openNode) openStream(topic string, headers ...string) (_ net.Conn, rejection string) {
	n.t.Helper()
	conn := n.dial(n.HTTP)
	fmt.Fprintf(conn, "GET /events/%s HTTP/1.1\r\nHost: %s\r\nAccept: text/event-stream\r\n%s\r\n", topic, n.HTTP,
		strings.Join(headers, ""))
	_ = conn.SetReadDeadline(time.Now().Add(bystanderDeadline))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return nil, err.Error()
	}
	if response.StatusCode == http.StatusOK {
		return conn, ""
	}
	text, _ := io.ReadAll(response.Body)
	return nil, fmt.Sprint(response.StatusCode, " ", string(text))
}

// connectsByKafka and connectsByNATS report whether a new connection is served, which then stays open.
func (n *openNode) connectsByKafka() bool {
	_, err := roundTrip(n.dial(n.Bootstrap), &kmsg.ApiVersionsRequest{}, nil)
	return err == nil
}

func (n *openNode) connectsByNATS() bool {
	conn := n.dial(n.nats)
	fmt.Fprint(conn, "CONNECT {\"verbose\":false}\r\nPING\r\n")
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if lines.Text() == "PONG" {
			return true
		}
	}
	return false
}

// allocatedBy returns how many bytes the node allocates during f. That includes one response to /metrics.
func (n *openNode) allocatedBy(f func()) float64 {
	read := func() (bytes float64) {
		poll.NoError(n.t, func() error {
			_, text := n.web("GET", "/metrics", "")
			_, value, _ := strings.Cut(text, "\ngo_memstats_alloc_bytes_total ")
			_, err := fmt.Sscan(value, &bytes)
			return err
		})
		return bytes
	}
	before := read()
	f()
	return read() - before
}
