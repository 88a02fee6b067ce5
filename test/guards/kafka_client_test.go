//go:build e2e

package guards

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxDecodedResponse keeps the test's own memory small. Nearly all responses of trials are within it, so a denial is seen.
const maxDecodedResponse = 1 << 20

func (n *node) request(user string, r kmsg.Request, deadline time.Duration) outcome {
	_, got := n.sendKafka(user, r, r.AppendTo(nil), deadline)
	return got
}

// sendKafka sends a body with the API key and version of r, on a new connection.
func (n *node) sendKafka(user string, r kmsg.Request, body []byte, deadline time.Duration) (kmsg.Response, outcome) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: deadline}, "tcp", n.Bootstrap, n.tls)
	if err != nil {
		return nil, broken(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(deadline))
	var login []kmsg.Request
	if user != "" || r.Key() == int16(kmsg.SASLAuthenticate) {
		login = append(login, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	}
	if user != "" {
		login = append(login, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + user + "\x00" + passwordOf(user))})
	}
	for _, step := range login {
		response, err := roundTrip(conn, step, step.AppendTo(nil))
		if err != nil {
			return nil, broken(err)
		}
		if got := judgeKafka(response); got.verdict != succeeded {
			return nil, outcome{denied, got.detail}
		}
	}
	response, err := roundTrip(conn, r, body)
	switch {
	case err == nil:
		return response, judgeKafka(response)
	case broken(err).verdict == hung:
		return nil, broken(err)
	case user == "" && len(body) < maxAnonymousBytes:
		return nil, outcome{denied, "connection closed"}
	}
	return nil, outcome{tooLarge, "connection closed"} // Kafka's protocol has no error for that
}

// roundTrip returns a nil response for one that is too large to be decoded.
func roundTrip(conn net.Conn, r kmsg.Request, body []byte) (kmsg.Response, error) {
	head := binary.BigEndian.AppendUint16(make([]byte, 4), uint16(r.Key()))
	head = binary.BigEndian.AppendUint16(head, uint16(r.GetVersion()))
	head = append(head, 0, 0, 0, 1, 0, 1, 'g') // correlation id and client id
	responseHead := 4
	if r.IsFlexible() {
		head = append(head, 0)
		if r.Key() != int16(kmsg.ApiVersions) {
			responseHead++
		}
	}
	binary.BigEndian.PutUint32(head, uint32(len(head)-4+len(body)))
	if _, err := (&net.Buffers{head, body}).WriteTo(conn); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxDecodedResponse {
		_, err := io.CopyN(io.Discard, conn, int64(size))
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	response := r.ResponseKind()
	return response, response.ReadFrom(frame[responseHead:])
}

func judgeKafka(response kmsg.Response) outcome {
	if response == nil {
		return outcome{succeeded, fmt.Sprintf("a response of more than %d bytes", maxDecodedResponse)}
	}
	codes := map[int16]bool{}
	collectErrorCodes(reflect.ValueOf(response).Elem(), codes)
	got := outcome{succeeded, "no error"}
	for code := range codes {
		if got = judgeError(kerr.TypedErrorForCode(code).Message); got.verdict == denied {
			break
		}
	}
	return got
}

// judgeError returns the outcome for a text with the name of one of Kafka's errors.
func judgeError(text string) outcome {
	switch {
	case strings.Contains(text, "AUTHORIZATION_FAILED"):
		return outcome{denied, text}
	case strings.Contains(text, kerr.ThrottlingQuotaExceeded.Message):
		return outcome{dropped, text}
	}
	return outcome{invalid, text}
}

func collectErrorCodes(v reflect.Value, codes map[int16]bool) {
	for i := range v.NumField() {
		switch field := v.Field(i); {
		case field.Kind() == reflect.Int16 && field.Int() != 0 && v.Type().Field(i).Name == "ErrorCode":
			codes[int16(field.Int())] = true
		case field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Struct:
			for j := range field.Len() {
				collectErrorCodes(field.Index(j), codes)
			}
		}
	}
}

func produceRequest(topic string, batch []byte) kmsg.Request {
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: int32(requestDeadline.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
}

func fetchRequest(topic string, maxBytes int32) kmsg.Request {
	r, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = maxBytes
	r.Version, r.Topics = 12, []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return r
}

func listOffsetsRequest(topic string, timestamp int64) kmsg.Request {
	return &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}}
}
