package stall

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fake is broker 1, which has the empty topic t. It advertises inner:9092, and is also at outer:9092.
type fake struct {
	// faults has "refuse", "drop", "close" or "freeze" by host.
	faults map[string]string
	// codes are in the responses. They and the faults end after lasts, unless that is 0. ignored requests get no response.
	codes    map[kmsg.Key]*kerr.Error
	ignored  kmsg.Key
	lasts    time.Duration
	throttle int32
	start    time.Time
}

func (f *fake) isFaulty() bool { return f.lasts == 0 || time.Since(f.start) < f.lasts }

func (f *fake) dial(ctx context.Context, _, address string) (net.Conn, error) {
	fault := f.faults[strings.TrimSuffix(address, ":9092")]
	if !f.isFaulty() {
		fault = ""
	}
	switch fault {
	case "refuse":
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case "drop":
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
	}
	near, far := net.Pipe()
	go f.serve(far, fault)
	return near, nil
}

func (f *fake) serve(conn net.Conn, fault string) {
	defer conn.Close()
	for {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		r := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(conn, r.Src); err != nil || fault == "close" {
			return
		}
		key, version, id := kmsg.Key(r.Int16()), r.Int16(), r.Int32()
		if fault == "freeze" || f.ignored != 0 && key == f.ignored {
			fault = "freeze" // responses keep their order, so none can overtake the missing one
			continue
		}
		response := f.respond(key)
		response.SetVersion(version)
		body := response.AppendTo(kbin.AppendInt32(nil, id))
		if _, err := conn.Write(kbin.AppendBytes(nil, body)); err != nil {
			return
		}
	}
}

func (f *fake) respond(key kmsg.Key) kmsg.Response {
	var code int16
	if f.codes[key] != nil && f.isFaulty() {
		code = f.codes[key].Code
	}
	switch key {
	case kmsg.ApiVersions:
		r := &kmsg.ApiVersionsResponse{}
		for key, version := range map[kmsg.Key]int16{kmsg.Produce: 3, kmsg.Fetch: 4, kmsg.ListOffsets: 1, kmsg.Metadata: 4,
			kmsg.FindCoordinator: 1, kmsg.JoinGroup: 2} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
		return r
	case kmsg.Metadata:
		topic := kmsg.MetadataResponseTopic{Topic: new("t"),
			Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1, ErrorCode: code}}}
		if code == kerr.UnknownTopicOrPartition.Code {
			topic.ErrorCode, topic.Partitions = code, nil
		}
		return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "inner", Port: 9092}},
			Topics: []kmsg.MetadataResponseTopic{topic}}
	case kmsg.ListOffsets:
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}}
	case kmsg.Fetch:
		if code == 0 {
			time.Sleep(longestPoll)
		}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
			{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: code}}}}}
	case kmsg.Produce:
		return &kmsg.ProduceResponse{ThrottleMillis: f.throttle, Topics: []kmsg.ProduceResponseTopic{
			{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}}}}
	}
	return &kmsg.FindCoordinatorResponse{ErrorCode: code, NodeID: 1, Host: "inner", Port: 9092}
}

// watch runs a client for a virtual time, and returns the reports.
func watch(t *testing.T, f fake, role string, duration time.Duration) (reports []string) {
	synctest.Test(t, func(t *testing.T) {
		w := New(func(cause string) { reports = append(reports, cause) })
		f.start = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), duration)
		defer cancel()
		opts := []kgo.Opt{kgo.SeedBrokers("outer:9092"), kgo.Dialer(f.dial), kgo.WithLogger(w), kgo.WithHooks(w), kgo.AlwaysRetryEOF(),
			kgo.MetadataMinAge(500 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second), kgo.DisableIdempotentWrite(),
			kgo.UnknownTopicRetries(-1), kgo.WithContext(ctx)}
		cl, err := kgo.NewClient(append(opts, map[string][]kgo.Opt{
			"consumer": {kgo.ConsumeTopics("t")}, "member": {kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"), kgo.DisableAutoCommit()},
			"consumer with a spare": {kgo.ConsumeTopics("t")},
		}[role]...)...)
		if err != nil {
			t.Fatal(err)
		}
		switch role {
		case "consumer with a spare": // a first request that goes there would really wait
			time.Sleep(time.Second)
			if err := cl.UpdateSeedBrokers("outer:9092", "spare:9092"); err != nil {
				t.Fatal(err)
			}
		case "producer":
			cl.Produce(t.Context(), &kgo.Record{Topic: "t"}, nil)
		}
		for ctx.Err() == nil {
			cl.PollFetches(ctx)
		}
		cl.Close()
		time.Sleep(time.Minute) // for the fake's goroutines
	})
	return reports
}

func failing(key kmsg.Key, code *kerr.Error) fake {
	return fake{codes: map[kmsg.Key]*kerr.Error{key: code}}
}

func broken(host, fault string) fake { return fake{faults: map[string]string{host: fault}} }

func TestEachCauseIsReportedOnceWithinSeconds(t *testing.T) {
	const inner, all = "can't connect to broker 1 at inner:9092: ", "consumer member producer"
	for name, test := range map[string]struct {
		fake
		roles, want string
	}{
		"refused":          {broken("inner", "refuse"), all, inner + "unable to dial: dial: connection refused; check that it runs"},
		"dropped packets":  {broken("inner", "drop"), all, inner + "no response for 5s"},
		"proxy alone":      {broken("inner", "close"), all, inner},
		"frozen":           {broken("inner", "freeze"), all, inner + "no response for 5s"},
		"no bootstrap":     {broken("outer", "refuse"), all, "can't connect to the bootstrap address outer:9092"},
		"unanswered fetch": {fake{ignored: kmsg.Fetch}, "consumer", "no response for 10s to Fetch from broker 1 at inner:9092"},
		"slow search":      {fake{ignored: kmsg.ListOffsets}, "consumer", "waits for the object store"},
		"rebalance":        {fake{ignored: kmsg.JoinGroup}, "member", "a rebalance waits"},
		"quota":            {fake{throttle: 8000}, "producer", "throttles this client for 8s"},
		"no topic":         {failing(kmsg.Metadata, kerr.UnknownTopicOrPartition), all, "topic t keep failing with UNKNOWN_TOPIC"},
		"no leader":        {failing(kmsg.Metadata, kerr.LeaderNotAvailable), "consumer producer", "t[0] keep failing with LEADER"},
		"failing fetch":    {failing(kmsg.Fetch, kerr.NotLeaderForPartition), "consumer", "t[0] keep failing with NOT_LEADER"},
		"too few replicas": {failing(kmsg.Produce, kerr.NotEnoughReplicas), "producer", "t[0] keep failing with NOT_ENOUGH"},
		"no coordinator":   {failing(kmsg.FindCoordinator, kerr.CoordinatorNotAvailable), "member", "COORDINATOR_NOT_AVAILABLE"},
	} {
		for role := range strings.FieldsSeq(test.roles) {
			if got := watch(t, test.fake, role, 14*time.Second); len(got) != 1 || !strings.Contains(got[0], test.want) {
				t.Errorf("%s, %s: got %q, want one report with %q", name, role, got, test.want)
			}
		}
	}
}

func TestALastingCauseIsRepeatedRarely(t *testing.T) {
	if got := watch(t, broken("inner", "refuse"), "consumer", 90*time.Second); len(got) != 3 {
		t.Errorf("got %q in 90 s, want 3 reports", got)
	}
}

func TestIdleClientsAndShortFaultsAreNotReported(t *testing.T) {
	restart, election := broken("inner", "refuse"), failing(kmsg.Produce, kerr.NotLeaderForPartition)
	restart.lasts, election.lasts = 2*time.Second, 4*time.Second
	for name, test := range map[string]struct {
		fake
		role string
	}{
		"idle consumer": {fake{}, "consumer"}, "idle producer": {fake{}, "producer"},
		"restart": {restart, "consumer"}, "election": {election, "producer"},
		"spare address refuses": {broken("spare", "refuse"), "consumer with a spare"},
		"spare address is gone": {broken("spare", "drop"), "consumer with a spare"},
	} {
		if got := watch(t, test.fake, test.role, 10*time.Minute); len(got) > 0 {
			t.Errorf("%s: got %q, want no report", name, got)
		}
	}
}
