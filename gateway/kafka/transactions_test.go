package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// startWithTransactions starts a server with a topic t of two partitions, and with a fake that replaces the transaction
// coordinators, the group coordinators and the markers' side of partitions.
func startWithTransactions(t *testing.T, fake fakeCoordinator) (*testEnv, *client) {
	env := newTestEnv(t)
	env.createTopic(msg.TransactionsTopic, 3)
	env.createTopic(msg.OffsetsTopic, 3)
	env.createTopic("t", 2)
	_, addr := env.startServer(func(o *Options) {
		at := o.At
		o.At = func(node msg.NodeID, name string) msg.Target {
			if msg.NamesTransactionCoordinator(name) || msg.NamesGroupCoordinator(name) || msg.NamesPartition(name) {
				return fake
			}
			return at(node, name)
		}
	})
	return env, dial(t, addr)
}

func TestTransactionVersionIsAdvertised(t *testing.T) {
	_, addr := newTestEnv(t).startServer()
	for version, lowest := range map[int16]int16{3: 1, 4: 0} { // older clients can't read a lowest level of 0 (KAFKA-17011)
		got := roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(version))
		supported, finalized := got.SupportedFeatures[1], got.FinalizedFeatures[1]
		if supported.Name != "transaction.version" || supported.MinVersion != lowest || supported.MaxVersion != 2 ||
			finalized.Name != "transaction.version" || finalized.MaxVersionLevel != 2 {
			t.Errorf("v%d: got %+v, finalized %+v; want transaction.version from %d to 2, finalized at 2", version, supported, finalized,
				lowest)
		}
	}
}

func TestFindCoordinatorCreatesTransactionsTopic(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer()
	if got := sendFindCoordinator(dial(t, addr), 3, transactionKey, "x"); got.ErrorCode != 0 || got.NodeID != 1 {
		t.Errorf("got %+v, want node 1", got)
	}
	if _, ok := env.Image().Topic(msg.TransactionsTopic); !ok {
		t.Error("there is no transactions topic")
	}
}

// Older clients take an unknown error as fatal, or repeat the request for ever.
func TestTransactionErrorsDependOnVersion(t *testing.T) {
	var err error
	_, c := startWithTransactions(t, func(m msg.Message) error {
		m.(msg.Request).Refuse(err)
		return nil
	})
	id := "x"
	send := map[string]func(version int16) int16{
		"InitProducerId": func(v int16) int16 {
			return roundTrip[*kmsg.InitProducerIDResponse](c, &kmsg.InitProducerIDRequest{Version: v, TransactionalID: &id}).ErrorCode
		},
		"AddPartitionsToTxn": func(v int16) int16 {
			req := &kmsg.AddPartitionsToTxnRequest{Version: v, TransactionalID: id,
				Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
			return roundTrip[*kmsg.AddPartitionsToTxnResponse](c, req).Topics[0].Partitions[0].ErrorCode
		},
		"AddOffsetsToTxn": func(v int16) int16 {
			return roundTrip[*kmsg.AddOffsetsToTxnResponse](c, &kmsg.AddOffsetsToTxnRequest{Version: v, TransactionalID: id}).ErrorCode
		},
		"EndTxn": func(v int16) int16 {
			return roundTrip[*kmsg.EndTxnResponse](c, &kmsg.EndTxnRequest{Version: v, TransactionalID: id}).ErrorCode
		},
		"TxnOffsetCommit": func(v int16) int16 {
			req := &kmsg.TxnOffsetCommitRequest{Version: v, TransactionalID: id, Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{
				{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}}
			return roundTrip[*kmsg.TxnOffsetCommitResponse](c, req).Topics[0].Partitions[0].ErrorCode
		},
	}
	for _, tt := range []struct {
		api     string
		version int16
		err     *kerr.Error
		want    *kerr.Error
	}{
		{"InitProducerId", 3, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
		{"InitProducerId", 4, kerr.ProducerFenced, kerr.ProducerFenced},
		{"AddPartitionsToTxn", 1, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
		{"AddPartitionsToTxn", 2, kerr.ProducerFenced, kerr.ProducerFenced},
		{"AddOffsetsToTxn", 1, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
		{"AddOffsetsToTxn", 2, kerr.ProducerFenced, kerr.ProducerFenced},
		{"EndTxn", 1, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
		{"EndTxn", 2, kerr.ProducerFenced, kerr.ProducerFenced},
		{"EndTxn", 3, kerr.TransactionAbortable, kerr.InvalidTxnState},
		{"EndTxn", 4, kerr.TransactionAbortable, kerr.TransactionAbortable},
		{"TxnOffsetCommit", 5, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
		{"TxnOffsetCommit", 3, kerr.TransactionAbortable, kerr.InvalidTxnState},
		{"TxnOffsetCommit", 4, kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress},
		{"TxnOffsetCommit", 5, kerr.ConcurrentTransactions, kerr.ConcurrentTransactions},
	} {
		err = tt.err
		if got := send[tt.api](tt.version); got != tt.want.Code {
			t.Errorf("%s v%d: %v became error %d, want %v", tt.api, tt.version, tt.err, got, tt.want)
		}
	}
}

func TestJavaProducerIsFencedIfItsCommitComesAfterTheTimeout(t *testing.T) {
	var err error
	_, c := startWithTransactions(t, func(m msg.Message) error {
		m.(msg.Request).Refuse(err)
		return nil
	})
	for _, tt := range []struct {
		library string
		err     error
		want    *kerr.Error
	}{
		{"apache-kafka-java", msg.ErrAbortedBeforeCommit, kerr.ProducerFenced},
		{"apache-kafka-java", kerr.InvalidTxnState, kerr.InvalidTxnState},
		{"kgo", msg.ErrAbortedBeforeCommit, kerr.InvalidTxnState},
	} {
		hello := newAPIVersionsRequest(4)
		hello.ClientSoftwareName, err = tt.library, tt.err
		roundTrip[*kmsg.ApiVersionsResponse](c, hello)
		got := roundTrip[*kmsg.EndTxnResponse](c, &kmsg.EndTxnRequest{Version: 5, TransactionalID: "x", Commit: true}).ErrorCode
		if got != tt.want.Code {
			t.Errorf("%s: %v became error %d, want %v", tt.library, tt.err, got, tt.want)
		}
	}
}

func TestAddPartitionsToTxnRegistersAllOrNone(t *testing.T) {
	var asked []*msg.AddToTransaction
	_, c := startWithTransactions(t, func(m msg.Message) error {
		q := m.(*msg.AddToTransaction)
		asked = append(asked, q)
		if q.VerifyOnly {
			q.Partitions[1].Err = kerr.TransactionAbortable
		}
		q.Answer(nil)
		return nil
	})
	send := func(verify bool, topic string, partitions ...int32) []int16 {
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.Version = 4
		req.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: "x", ProducerID: 7, ProducerEpoch: 2,
			VerifyOnly: verify,
			Topics:     []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: partitions}}}}
		var codes []int16
		for _, p := range roundTrip[*kmsg.AddPartitionsToTxnResponse](c, req).Transactions[0].Topics[0].Partitions {
			codes = append(codes, p.ErrorCode)
		}
		return codes
	}
	for _, tt := range []struct {
		name       string
		verify     bool
		topic      string
		partitions []int32
		want       []int16
		asks       bool
	}{
		{"existing partitions", false, "t", []int32{0, 1}, []int16{0, 0}, true},
		{"one that does not exist", false, "t", []int32{0, 9}, []int16{kerr.OperationNotAttempted.Code, kerr.UnknownTopicOrPartition.Code},
			false},
		{"a topic of coordinators", false, msg.TransactionsTopic, []int32{0}, []int16{kerr.InvalidTopicException.Code}, false},
		{"verification", true, "t", []int32{0, 1}, []int16{0, kerr.TransactionAbortable.Code}, true},
	} {
		asked = nil
		if got := send(tt.verify, tt.topic, tt.partitions...); !slices.Equal(got, tt.want) || (len(asked) > 0) != tt.asks {
			t.Errorf("%s: got errors %v, the coordinator was asked: %v; want %v, %v", tt.name, got, len(asked) > 0, tt.want, tt.asks)
		}
	}
	want := msg.TransactionPartitionID{TopicPartition: msg.TopicPartition{Topic: topicID("t"), Partition: 1}, Name: "t"}
	if q := asked[0]; q.Producer != (msg.Producer{TransactionalID: "x", ID: 7, Epoch: 2}) ||
		q.Partitions[1].TopicPartition != want.TopicPartition ||
		q.Partitions[1].Name != want.Name || q.Version != msg.TransactionV2 {
		t.Errorf("the coordinator was asked %+v", q)
	}
}

func TestEndTxnReturnsNextEpochFromVersion5(t *testing.T) {
	var asked *msg.EndTransaction
	_, c := startWithTransactions(t, func(m msg.Message) error {
		asked = m.(*msg.EndTransaction)
		asked.NewID, asked.NewEpoch = 7, 3
		asked.Answer(nil)
		return nil
	})
	for version, want := range map[int16]msg.TransactionVersion{4: msg.TransactionV1, 5: msg.TransactionV2} {
		req := &kmsg.EndTxnRequest{Version: version, TransactionalID: "x", ProducerID: 7, ProducerEpoch: 2, Commit: true}
		resp := roundTrip[*kmsg.EndTxnResponse](c, req)
		if asked.Version != want || !asked.Commit || version == 5 && (resp.ProducerID != 7 || resp.ProducerEpoch != 3) {
			t.Errorf("v%d: the coordinator was asked %+v, and the client got %+v", version, asked, resp)
		}
	}
}

// A partition writes all markers of a request in one append.
func TestWriteTxnMarkersSendsOneRequestPerPartition(t *testing.T) {
	var asked []*msg.WriteMarkers
	_, c := startWithTransactions(t, func(m msg.Message) error {
		q := m.(*msg.WriteMarkers)
		asked = append(asked, q)
		if len(q.Markers) == 2 {
			q.Markers[1].Err = kerr.InvalidProducerEpoch
		}
		q.Answer(nil)
		return nil
	})
	marker := func(producer int64, topic string, partitions ...int32) kmsg.WriteTxnMarkersRequestMarker {
		return kmsg.WriteTxnMarkersRequestMarker{ProducerID: producer,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: partitions}}}
	}
	req := &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: []kmsg.WriteTxnMarkersRequestMarker{
		marker(1, "t", 0, 1), marker(2, "t", 0, 5), marker(3, msg.OffsetsTopic, 0), marker(4, msg.TransactionsTopic, 0)}}
	var got []int16
	for _, m := range roundTrip[*kmsg.WriteTxnMarkersResponse](c, req).Markers {
		for _, p := range m.Topics[0].Partitions {
			got = append(got, p.ErrorCode)
		}
	}
	want := []int16{0, 0, kerr.InvalidProducerEpoch.Code, kerr.UnknownTopicOrPartition.Code, 0, kerr.InvalidTopicException.Code}
	if !slices.Equal(got, want) || len(asked) != 3 {
		t.Errorf("got errors %v with %d requests, want %v with 3", got, len(asked), want)
	}
}

func TestTxnOffsetCommitCarriesTransaction(t *testing.T) {
	var asked *msg.CommitOffsets
	_, c := startWithTransactions(t, func(m msg.Message) error {
		asked = m.(*msg.CommitOffsets)
		asked.Answer(nil)
		return nil
	})
	for version, want := range map[int16]msg.TransactionVersion{2: msg.TransactionV1, 4: msg.TransactionV1, 5: msg.TransactionV2} {
		req := &kmsg.TxnOffsetCommitRequest{Version: version, TransactionalID: "x", Group: "g", ProducerID: 7, ProducerEpoch: 2,
			Generation: 4,
			MemberID:   "m", Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t",
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 1, Offset: 5}, {Partition: 9}}}}}
		got := roundTrip[*kmsg.TxnOffsetCommitResponse](c, req).Topics[0].Partitions
		if got[0].ErrorCode != 0 || got[1].ErrorCode != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("v%d: got %+v, want an error for partition 9 only", version, got)
		}
		transaction := msg.OffsetsTransaction{Producer: msg.Producer{TransactionalID: "x", ID: 7, Epoch: 2}, Version: want}
		if asked.Transaction == nil || *asked.Transaction != transaction || asked.Offsets[0].Offset != 5 {
			t.Errorf("v%d: the coordinator was asked %+v, want transaction %+v", version, asked, transaction)
		}
		if member := version >= 3; (asked.MemberID == "m") != member || (asked.Epoch == 4) != member {
			t.Errorf("v%d: the offsets are from member %q in generation %d", version, asked.MemberID, asked.Epoch)
		}
	}
}

func TestOffsetFetchAsksForStableOffsets(t *testing.T) {
	_, c := startWithTransactions(t, func(m msg.Message) error {
		q := m.(*msg.FetchOffsets)
		if q.RequireStable {
			q.Offsets[0].Err = kerr.UnstableOffsetCommit
		}
		q.Answer(nil)
		return nil
	})
	for version, want := range map[int16]int16{6: 0, 7: kerr.UnstableOffsetCommit.Code, 8: kerr.UnstableOffsetCommit.Code} {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Version, req.Group, req.RequireStable = version, "g", true
		req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		req.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g",
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}}}
		resp := roundTrip[*kmsg.OffsetFetchResponse](c, req)
		var got int16
		if version < 8 {
			got = resp.Topics[0].Partitions[0].ErrorCode
		} else {
			got = resp.Groups[0].Topics[0].Partitions[0].ErrorCode
		}
		if got != want {
			t.Errorf("v%d: got error %d, want %d", version, got, want)
		}
	}
}

func TestDescribeTransactions(t *testing.T) {
	_, c := startWithTransactions(t, func(m msg.Message) error {
		q := m.(*msg.DescribeTransaction)
		if q.TransactionalID != "x" {
			q.Answer(kerr.TransactionalIDNotFound)
			return nil
		}
		part := func(name string, n int32) msg.TransactionPartitionID {
			return msg.TransactionPartitionID{TopicPartition: msg.TopicPartition{Topic: topicID(name), Partition: n}, Name: name}
		}
		q.Described = msg.DescribedTransaction{Producer: msg.Producer{TransactionalID: "x", ID: 7, Epoch: 2}, State: "Ongoing",
			Timeout: time.Minute, Start: time.UnixMilli(5000),
			Partitions: []msg.TransactionPartitionID{part("b", 1), part("a", 3), part("b", 0)}}
		q.Answer(nil)
		return nil
	})
	req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x", "y", ""}}
	got := roundTrip[*kmsg.DescribeTransactionsResponse](c, req).TransactionStates
	x := got[0]
	if x.ErrorCode != 0 || x.State != "Ongoing" || x.ProducerID != 7 || x.ProducerEpoch != 2 || x.TimeoutMillis != 60_000 ||
		x.StartTimestamp != 5000 || len(x.Topics) != 2 || x.Topics[0].Topic != "a" || !slices.Equal(x.Topics[1].Partitions, []int32{0, 1}) {
		t.Errorf("got %+v", x)
	}
	if got[1].ErrorCode != kerr.TransactionalIDNotFound.Code || got[2].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("an unknown id has error %d, an empty one %d", got[1].ErrorCode, got[2].ErrorCode)
	}
}

func TestRepeatedTransactionalIDsAreDescribedUpToLimit(t *testing.T) {
	got := limitRepeated(append(slices.Repeat([]string{"x", "y"}, maxRepeatedIDs), "z"))
	if !slices.Equal(got, append(slices.Repeat([]string{"x", "y"}, 1+maxRepeatedIDs/2), "z")) {
		t.Errorf("%d ids are described: %q, want %d repeated ones, and each once", len(got), got, maxRepeatedIDs)
	}
}

func TestListTransactionsAppliesAllFilters(t *testing.T) {
	now := time.Now()
	_, c := startWithTransactions(t, func(m msg.Message) error {
		q := m.(*msg.ListTransactions)
		add := func(id string, producer int64, state string, start time.Time) {
			q.Transactions = append(q.Transactions, msg.DescribedTransaction{State: state, Start: start,
				Producer: msg.Producer{TransactionalID: id, ID: producer}})
		}
		add("new", 1, "Ongoing", now)
		add("old", 2, "Ongoing", now.Add(-time.Hour))
		add("idle", 3, "Empty", time.Time{})
		q.Answer(nil)
		return nil
	})
	every := kmsg.NewListTransactionsRequest
	with := func(change func(*kmsg.ListTransactionsRequest)) kmsg.ListTransactionsRequest {
		r := every()
		change(&r)
		return r
	}
	states := func(s ...string) kmsg.ListTransactionsRequest {
		return with(func(r *kmsg.ListTransactionsRequest) { r.StateFilters = s })
	}
	pattern := func(p string) kmsg.ListTransactionsRequest {
		return with(func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = &p })
	}
	for name, tt := range map[string]struct {
		req     kmsg.ListTransactionsRequest
		want    []string
		unknown int
		err     int16
	}{
		"none":                      {every(), []string{"idle", "new", "old"}, 0, 0},
		"a state":                   {states("Empty"), []string{"idle"}, 0, 0},
		"states are case-sensitive": {states("empty"), nil, 1, 0},
		"a producer id": {with(func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{2} }), []string{"old"},
			0, 0},
		"open for more than a minute": {with(func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 60_000 }), []string{"old"},
			0, 0},
		"a pattern matches whole ids":  {pattern("ol|n.*"), []string{"new"}, 0, 0},
		"a pattern that is not valid":  {pattern("["), nil, 0, kerr.InvalidRegularExpression.Code},
		"an empty pattern matches all": {pattern(""), []string{"idle", "new", "old"}, 0, 0},
	} {
		tt.req.Version = 2
		resp := roundTrip[*kmsg.ListTransactionsResponse](c, &tt.req)
		var got []string
		for _, s := range resp.TransactionStates {
			got = append(got, s.TransactionalID)
		}
		if got = slices.Compact(got); !slices.Equal(got, tt.want) || len(resp.UnknownStateFilters) != tt.unknown ||
			resp.ErrorCode != tt.err {
			t.Errorf("%s: got %v, unknown states %v, error %d; want %v", name, got, resp.UnknownStateFilters, resp.ErrorCode, tt.want)
		}
	}
}
