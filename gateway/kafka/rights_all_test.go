package kafka

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/wal/record"
)

// secret is the name of a topic, a group and a transactional id.
const secret = "secret"

// guardedCluster is a cluster for a client without rights. It keeps the names of all messages to actors, except those that
// ask for lists.
type guardedCluster struct {
	*client
	secretPartitions []*fakePartition
	mu               sync.Mutex
	asked            []string
}

// startGuarded starts a cluster in which the secret exists, or doesn't.
func startGuarded(t *testing.T, exists bool) *guardedCluster {
	env := newTestEnv(t)
	env.createTopic(msg.TransactionsTopic, 1)
	env.createTopic(msg.OffsetsTopic, 1)
	g := &guardedCluster{}
	if exists {
		g.secretPartitions = env.createTopic(secret, 2)
	}
	actor := fakeCoordinator(func(m msg.Message) error {
		switch q := m.(type) {
		case *msg.ListGroups:
			if exists {
				q.Groups = []msg.ListedGroup{{ID: secret}}
			}
			q.Answer(nil)
			return nil
		case *msg.ListTransactions:
			if exists {
				q.Transactions = []msg.DescribedTransaction{{Producer: msg.Producer{TransactionalID: secret}}}
			}
			q.Answer(nil)
			return nil
		}
		g.mu.Lock()
		g.asked = append(g.asked, fmt.Sprintf("%T", m))
		g.mu.Unlock()
		return msg.ErrStopped
	})
	server, addr := env.startServer(env.withRights, func(o *Options) { o.At = func(msg.NodeID, string) msg.Target { return actor } })
	g.client = dialAs(server, addr, t, auth.User("ann"))
	return g
}

// answer sends a request, and returns the answer without its correlation id. It fails if an actor was asked for anything.
func (g *guardedCluster) answer(req kmsg.Request) []byte {
	g.Helper()
	g.send(req)
	_, body := g.receive()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.asked) > 0 {
		g.Errorf("%s v%d: actors got %v", kmsg.NameForKey(req.Key()), req.GetVersion(), g.asked)
	}
	g.asked = nil
	for _, p := range g.secretPartitions {
		p.mu.Lock()
		if p.postCount > 0 {
			g.Errorf("%s v%d: a partition got a message", kmsg.NameForKey(req.Key()), req.GetVersion())
		}
		p.postCount = 0
		p.mu.Unlock()
	}
	return body
}

// fill sets all fields of a request: names to that of the secret, and lists to one element.
func fill(v reflect.Value, field string, version int16) {
	switch {
	case v.Type() == reflect.TypeFor[[16]byte]():
		v.Set(reflect.ValueOf([16]byte(topicID(secret))))
	case v.Kind() == reflect.String:
		v.SetString(secret)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Type() == reflect.TypeFor[[]byte]():
		v.SetBytes(record.Build([]record.Record{{Value: []byte("v")}}, time.UnixMilli(5)))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), field, version)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), field, version)
	case field == "Acks":
		v.SetInt(-1)
	case field == "ResourceType":
		v.SetInt(int64(kmsg.ConfigResourceTypeTopic))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "UnknownTags" && name != "Version" {
				fill(v.Field(i), name, version)
			}
		}
	}
}

// secretRequest returns a request that names the secret wherever it can name something. Topics are identified by their ids
// if byID is set.
func secretRequest(a *api, version int16, byID bool) kmsg.Request {
	req := kmsg.RequestForKey(a.key)
	fill(reflect.ValueOf(req).Elem(), "", version)
	req.SetVersion(version)
	switch q := req.(type) {
	case *kmsg.MetadataRequest:
		if byID {
			q.Topics[0].Topic = nil
		} else {
			q.Topics[0].TopicID = msg.TopicID{}
		}
	case *kmsg.DeleteTopicsRequest:
		if byID {
			q.Topics[0].Topic = nil
		} else {
			q.Topics[0].TopicID = msg.TopicID{}
		}
	}
	return req
}

// refusals are the errors of missing rights.
var refusals = []int16{noTopicRight, noGroupRight, noClusterRight, noTransactionRight, kerr.DelegationTokenAuthorizationFailed.Code}

// errorCodes returns all error codes in an answer.
func errorCodes(v reflect.Value) (codes []int16) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			codes = errorCodes(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			codes = append(codes, errorCodes(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "ErrorCode" && v.Field(i).Int() != 0 {
				codes = append(codes, int16(v.Field(i).Int()))
			} else if v.Type().Field(i).IsExported() && v.Type().Field(i).Name != "UnknownTags" {
				codes = append(codes, errorCodes(v.Field(i))...)
			}
		}
	}
	return codes
}

// refusesNothing reports whether an API has no error for a client without rights: it needs none, or answers with an empty
// list, as in Kafka.
func refusesNothing(a *api, version int16) bool {
	switch a.name {
	case "ListGroups", "ListTransactions", "DescribeDelegationToken":
		return true
	case "DescribeLogDirs", "CreateDelegationToken": // the latter creates tokens for other users from v3 on
		return version < 3
	}
	return len(a.need.rules) == 0
}

// A client without rights sends every version of every API, to a cluster that has what it asks for and to one that hasn't.
// Both must refuse it with the same answer, and must not ask any actor to do something.
func TestClientsWithoutRightsLearnAndChangeNothing(t *testing.T) {
	with, without := startGuarded(t, true), startGuarded(t, false)
	for _, a := range registeredAPIs() {
		for version := a.min; version <= a.max; version++ {
			byID := a.need.byID > 0 && version >= a.need.byID
			req := secretRequest(a, version, byID)
			got := with.answer(req)
			if !byID { // else the client learns whether the id exists
				if other := without.answer(req); !bytes.Equal(got, other) {
					t.Errorf("%s v%d: the answer shows what exists:\n%q\n%q", a.name, version, got, other)
				}
			}
			codes := errorCodes(reflect.ValueOf(decodeReply[kmsg.Response](t, req, got)))
			refused := slices.ContainsFunc(codes, func(code int16) bool { return slices.Contains(refusals, code) })
			if refused == refusesNothing(a, version) {
				t.Errorf("%s v%d: the errors are %v, and it needs %q", a.name, version, codes, inWords(a.need.rules))
			}
		}
	}
}
