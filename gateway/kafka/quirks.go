package kafka

import (
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/kafka/conn"
)

// A quirk is a behaviour of some clients that this server works around, so that it treats them differently from others. Handlers never
// look at a client's library: observeClient collects traits, the table quirks says which traits mean a quirk, and a workaround asks
// hasQuirk. What is done for all clients alike is no quirk, even if only one needs it.
type quirk uint8

const (
	failsCommitsAtOldCoordinator quirk = iota
	failsWithoutLeader
	failsOnClosedConnection
	needsNotCoordinator
	needsFencingAfterTimeout
	ignoresPreferredReplica
	sticksToOneNode
	waitsForDroppedCoordinator
	joinsBeforeMetadata
)

// quirks has, for each quirk, how it is detected, what we do, and the upstream report if one is known.
var quirks = [...]struct {
	detect     func(traits) bool
	workaround string
	report     string
}{
	// kafka-go looks up its coordinator only after a failed heartbeat, up to 3 s later. Until then its commits fail in the application.
	failsCommitsAtOldCoordinator: {
		detect:     with(oldProtocol),
		workaround: "a former coordinator forwards the commits of members", // legacy_clients.go
	},
	// kafka-go refreshes metadata only on a timer of up to 6 s. If that has no leader for a partition, writes fail until the next refresh.
	failsWithoutLeader: {
		detect:     with(oldProtocol),
		workaround: "Metadata waits for missing leaders", // legacy_clients.go
		report:     "https://github.com/segmentio/kafka-go/issues/1221",
	},
	// kafkajs looks up its coordinator after NOT_COORDINATOR, but not after a connection error. It then retries the old address for 10 s,
	// crashes, and restarts after another 10 s. If a broken connection makes kafka-go miss one refresh, its writes run out of attempts.
	failsOnClosedConnection: {
		detect:     with(oldProtocol),
		workaround: "a stopping node keeps serving for a while", // HasLegacyClients
	},
	// librdkafka caches the coordinator of a transaction's group, and hangs if that node vanishes from Metadata before it has responded
	// with NOT_COORDINATOR. Nothing but a name tells it from Java on a connection that only commits offsets.
	needsNotCoordinator: {
		detect:     with(librdkafka | commitsInTransactions),
		workaround: "a stopping node keeps serving for a while", // HasLegacyClients
		report:     "https://github.com/confluentinc/librdkafka/issues/5511",
	},
	// Java's producer can't begin another transaction after INVALID_TXN_STATE, and Kafka Streams replaces it only if it was fenced.
	// Released Go SDKs send the same requests and need INVALID_TXN_STATE, so only the name will do.
	needsFencingAfterTimeout: {
		detect:     with(java),
		workaround: "a commit after the transaction's timeout fails with PRODUCER_FENCED", // 26_end_txn.go
		report:     "KAFKA-20785",
	},
	// aiokafka ignores a preferred replica that is missing from its metadata, as after a restart, and would spin for minutes.
	ignoresPreferredReplica: {
		detect:     with(repeatsRedirectedFetch),
		workaround: "the leader serves a fetch that is repeated after it has named a preferred replica", // 01_fetch_follower.go
	},
	// librdkafka asks the node that it has used last for leaders and coordinators, also if that is cut off and never knows any. franz-go
	// may ask often too, but asks all nodes in turn, and operators' commands must keep their connection to such a node. A close would
	// also fail the other partitions of a client with failsOnClosedConnection, and kafka-python raises an error if it then reaches no node.
	sticksToOneNode: {
		detect:     func(t traits) bool { return t&keepsAskingForLeader != 0 && t&(franzGo|oldProtocol|kafkaPython) == 0 },
		workaround: `a node that is cut off closes a connection that it keeps telling "no leader"`, // cut_off.go
	},
	// Once librdkafka has dropped its cached coordinator's node (needsNotCoordinator), it waits for that until any connection opens or
	// closes. A stop's wait helps no producer that is quiet meanwhile, and a crash has none.
	waitsForDroppedCoordinator: {
		detect:     with(librdkafka),
		workaround: "a connection that is silent after AddOffsetsToTxn is closed once for each coordinator", // stale_coordinator.go
		report:     "https://github.com/confluentinc/librdkafka/issues/5511",
	},
	// kafka-python 3.0 joins before it has the metadata of its topics, and as the leader assigns nothing. It joins again 100 ms later,
	// and loses that result if a poll has just ended. It then has no partitions for good.
	joinsBeforeMetadata: {
		detect:     with(kafkaPython),
		workaround: "its first JoinGroup waits, if group.initial.rebalance.delay.ms is too short for its metadata", // 11_join_group.go
	},
}

// traits are what a connection has shown of its client. Prefer behaviour to names: wrappers such as Karafka rename their library.
type traits uint32

const (
	// namesLibrary: ApiVersions had the library's name (KIP-511).
	namesLibrary traits = 1 << iota
	// oldProtocol: it speaks the protocol before Kafka 2.4, which has neither that name nor flexible versions, as kafkajs and kafka-go do.
	oldProtocol
	// librdkafka: its name or version says so, or it names some library and still sends AddOffsetsToTxn v0, as no other does.
	librdkafka
	// java, kafkaPython and franzGo: its name says so. Troupe's commands and SDK use franz-go.
	java
	kafkaPython
	franzGo
	// commitsInTransactions: it has sent TxnOffsetCommit.
	commitsInTransactions
	// repeatsRedirectedFetch: it has repeated a fetch without a session, instead of turning to the preferred replica.
	repeatsRedirectedFetch
	// keepsAskingForLeader: it has asked a node that is cut off for a missing leader or coordinator, for seconds.
	keepsAskingForLeader
)

// with detects the clients that have all of these traits.
func with(all traits) func(traits) bool { return func(t traits) bool { return t&all == all } }

// clientTraits is what a connection keeps for quirks. Any goroutine may use it.
type clientTraits struct {
	shown atomic.Uint32
	// logged has a bit for each quirk that the log has named.
	logged atomic.Uint32
}

func (c *clientTraits) load() traits { return traits(c.shown.Load()) }
func (c *clientTraits) add(t traits) { c.shown.Or(uint32(t)) }

// observeClient notes the traits that a request shows. ApiVersions, Metadata and the requests to coordinators call it.
func observeClient(c *conn.Call) {
	client := &stateOf(c.Connection()).traits
	switch req := c.Request.(type) {
	case *kmsg.ApiVersionsRequest:
		client.shown.Store(uint32(client.load()&^namedTraits | traitsOfLibrary(req.ClientSoftwareName, req.ClientSoftwareVersion)))
		return
	case *kmsg.TxnOffsetCommitRequest:
		client.add(commitsInTransactions)
	case *kmsg.AddOffsetsToTxnRequest:
		if req.Version == 0 && client.load()&namedTraits == namesLibrary {
			client.add(librdkafka)
		}
	}
	if client.load()&namesLibrary == 0 && !c.Request.IsFlexible() {
		client.add(oldProtocol)
	}
}

// namedTraits are those that each ApiVersions replaces.
const namedTraits = namesLibrary | librdkafka | java | kafkaPython | franzGo

func traitsOfLibrary(name, version string) traits {
	switch {
	case name == "":
		return 0
	case name == "apache-kafka-java":
		return namesLibrary | java
	case name == "kafka-python":
		return namesLibrary | kafkaPython
	case name == "kgo", name == "troupe", name == "troupe-go":
		return namesLibrary | franzGo
	case strings.Contains(name, "rdkafka"), strings.Contains(version, "rdkafka"), strings.HasPrefix(name, "confluent-kafka"):
		return namesLibrary | librdkafka
	}
	return namesLibrary
}

// hasQuirk reports whether the client of a connection has a quirk. The debug log names each once for a connection.
func (s *Server) hasQuirk(c *conn.Connection, q quirk) bool {
	client, row := &stateOf(c).traits, &quirks[q]
	if !row.detect(client.load()) {
		return false
	}
	if bit := uint32(1) << q; client.logged.Or(bit)&bit == 0 {
		s.Log.Debug().Stringer("client", c.RemoteAddr()).Str("workaround", row.workaround).Str("report", row.report).
			Msg("a client may need a workaround")
	}
	return true
}
