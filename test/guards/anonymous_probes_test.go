//go:build e2e

package guards

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/process"
)

// probe sends a small request to an entry, without credentials.
type probe struct {
	entry, listener string
	send            func() outcome
}

const probesAtOnce = 32

// sendProbes sends several at a time, since a node delays each rejection.
func sendProbes(all []probe) []outcome {
	outcomes, slots := make([]outcome, len(all)), make(chan struct{}, probesAtOnce)
	var sending sync.WaitGroup
	for i, p := range all {
		slots <- struct{}{}
		sending.Go(func() {
			outcomes[i] = p.send()
			for end := time.Now().Add(bystanderDeadline); outcomes[i].verdict == dropped && time.Now().Before(end); {
				time.Sleep(20 * time.Millisecond) // as while a coordinator is elected
				outcomes[i] = p.send()
			}
			<-slots
		})
	}
	sending.Wait()
	return outcomes
}

// probes returns one for each entry at each of its listeners.
func (n *securedNode) probes(apis []api, routes []string, entries map[string]classified) (all []probe) {
	for _, a := range apis {
		for _, listener := range n.security.listeners {
			all = append(all, probe{"kafka " + kmsg.NameForKey(a.ApiKey), listener, func() outcome { return n.probeKafka(listener, a) }})
		}
	}
	for _, r := range protocol.Requests() {
		entry := "nats " + r.Subject
		all = append(all, probe{entry, "nats", func() outcome { return n.probeNATS(r, entries[entry].body) }})
	}
	for _, route := range routes {
		entry, name := "http "+route, existing
		method, pattern, _ := strings.Cut(route, " ")
		if method == http.MethodDelete {
			name = "absent"
		}
		target, body := pathOf(strings.ReplaceAll(pattern, "{receipt}", existing+":0:0:w"), name), entries[entry].body
		if strings.HasPrefix(body, "/") {
			target, body = body, ""
		}
		all = append(all, probe{entry, "http", func() outcome { return n.call("", method, target, body) }})
	}
	return all
}

// advertisedAPIs requests them from a node without security, since mutual TLS lets no request through.
func advertisedAPIs(t *testing.T) (all []api) {
	open := process.Start(t)
	defer open.Kill()
	conn, err := net.Dial("tcp", open.Bootstrap)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	response, err := roundTrip(conn, &kmsg.ApiVersionsRequest{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range response.(*kmsg.ApiVersionsResponse).ApiKeys {
		all = append(all, api(key))
	}
	return all
}

func (n *securedNode) probeKafka(listener string, a api) outcome {
	conn, err := net.Dial("tcp", n.addresses[listener])
	if err != nil {
		return broken(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(bystanderDeadline)); err != nil {
		return broken(err)
	}
	if usesTLS(listener) {
		conn = tls.Client(conn, n.tls)
	}
	if a.ApiKey == int16(kmsg.SASLAuthenticate) {
		handshake := &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}
		if _, err := roundTrip(conn, handshake, handshake.AppendTo(nil)); err != nil {
			return rejected(err)
		}
	}
	r := a.smallRequest()
	response, err := roundTrip(conn, r, r.AppendTo(nil))
	if err != nil {
		return rejected(err)
	}
	text, err := json.Marshal(response)
	if err != nil {
		return broken(err)
	}
	got := judgeKafka(response)
	got.detail += " " + string(text)
	return got
}

// rejected returns the outcome of a connection that has failed, which is how listeners reject a client.
func rejected(err error) outcome {
	if got := broken(err); got.verdict == hung {
		return got
	}
	return outcome{denied, err.Error()}
}

// smallRequest returns a request that names the existing resources, or lists all, and leaves them as other probes need them.
func (a api) smallRequest() kmsg.Request {
	lastByName := map[kmsg.Key]int16{kmsg.Produce: 12, kmsg.Fetch: 12, kmsg.DeleteTopics: 5}
	request := a.newRequest(cmp.Or(lastByName[kmsg.Key(a.ApiKey)], a.MaxVersion), [16]byte{})
	switch r := request.(type) {
	case *kmsg.MetadataRequest, *kmsg.ListGroupsRequest, *kmsg.ListTransactionsRequest, *kmsg.ConsumerGroupHeartbeatRequest,
		*kmsg.StreamsGroupHeartbeatRequest:
	case *kmsg.DeleteTopicsRequest:
		r.TopicNames = []string{"absent"}
	case *kmsg.DeleteGroupsRequest:
		r.Groups = []string{"absent"}
	default:
		fillLists(reflect.ValueOf(r).Elem())
	}
	return request
}

// fillLists gives each empty list of a struct an element that names the existing topic.
func fillLists(v reflect.Value) {
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		if list := v.Field(i); list.Kind() == reflect.Slice && list.CanSet() && list.Len() == 0 {
			setLength(list, 1)
			nameExisting(list.Index(0), [16]byte{})
			fillLists(list.Index(0))
		}
	}
}

func (n *securedNode) probeNATS(r protocol.Request, body string) outcome {
	from := &net.Dialer{}
	if r.Kind == protocol.Tail { // whose denial is sent once to all subscribers with one principal and address
		from.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+n.tails.Add(1)))}
	}
	conn, err := nats.Connect(n.addresses["nats"], nats.NoReconnect(), nats.Timeout(bystanderDeadline), nats.PermissionErrOnSubscribe(true),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), func(o *nats.Options) error { o.TLSConfig = n.tls; return nil },
		nats.SetCustomDialer(from))
	if err != nil {
		return rejected(err)
	}
	defer conn.Close()
	var response *nats.Msg
	if r.Kind == protocol.Tail {
		response, err = n.tail(conn, subjectOf(r, existing))
	} else {
		response, err = conn.Request(subjectOf(r, existing), []byte(body), bystanderDeadline)
	}
	if err != nil {
		return brokenNATS(err)
	}
	return judgeError(string(response.Data))
}

// tail returns the first message of a subscription, while admin publishes.
func (n *securedNode) tail(conn *nats.Conn, subject string) (*nats.Msg, error) {
	sub, err := conn.SubscribeSync(subject)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(bystanderDeadline); ; {
		n.call(admin, http.MethodPost, "/events/"+existing, strconv.Quote(secret)) // if it fails, the tail hangs
		if m, err := sub.NextMsg(20 * time.Millisecond); !errors.Is(err, nats.ErrTimeout) || time.Now().After(end) {
			return m, err
		}
	}
}
