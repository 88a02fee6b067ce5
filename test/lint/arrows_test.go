//go:build e2e

package lint

import (
	"slices"
	"strings"
	"testing"
)

// arrows list which of the repository's folders each folder may import, apart from itself. The first rule that matches
// the importing package counts.
var arrows = []struct {
	folder string
	may    []string
}{
	{invariants, nil},
	{lazyRegexps, nil},
	{longTests, nil},
	{programs, []string{longTests}},
	{fuzzChecks, nil},
	{freePorts, nil},
	{polling, nil},
	{proxies, nil},
	{manualPages, nil},
	{parallelTests, nil},
	{scratchDirs, nil},
	{smallVolumes, []string{longTests}},
	{"wal/remote", []string{"wal"}},
	{"wal/objects", []string{"wal/objects"}},
	{"wal/record", nil},
	{"wal", []string{"wal/record"}},
	{"actors/redact", nil},
	{"actors/wording", nil},
	{"actors", []string{"actors", "wal/record"}},
	{"partitions/replica", []string{"wal", "actors/msg", "partitions/replica/replicatest", "partitions/keyindex", "partitions/leadership"}},
	{"partitions/leadership", []string{"actors/clock", "actors/msg"}},
	{"partitions/keyindex", []string{"wal/record", "actors/msg"}},
	{"partitions/compaction", []string{"wal"}},
	{"partitions/directories", []string{"wal", "actors/clock", "partitions"}},
	{"partitions/repair", []string{"wal", "actors/msg"}},
	{"partitions/transfer", []string{"wal", "actors", "partitions/replica"}},
	{"partitions/upload", []string{"wal", "actors/msg", "partitions/replica"}},
	{"partitions", []string{"wal", "actors", "partitions/replica", "partitions/compaction", "partitions/keyindex", "partitions/transfer",
		"partitions/upload", "partitions/repair", "partitions/leadership"}},
	{"coordinator/metadata", []string{"actors", "wal/record", "coordinator/metadata"}},
	{"coordinator/collector", []string{"actors", "wal/objects", "wal/remote", "coordinator/metadata", "coordinator/points"}},
	{"coordinator/points", []string{"actors/msg", "actors/configs", "actors/redact", "wal/objects", "wal/record", "wal/remote",
		"coordinator/metadata"}},
	{"coordinator", []string{"actors", "wal/record", "coordinator/metadata", "coordinator/statelog", "coordinator/planner"}},
	{"gateway/broker/model", []string{"actors/msg", "wal/record"}},
	{"gateway/broker/activity", []string{"actors", "gateway/auth"}},
	{"gateway/broker/queue", nil},
	{"gateway/broker/admin", append([]string{"gateway/mirror/kinds"}, belowProtocols...)},
	{"gateway/broker", belowProtocols},
	{"gateway/nats/protocol", []string{"actors/msg", "wal/record", "gateway/broker/model"}},
	{"gateway/client/serde", []string{"gateway/client", "gateway/schema"}},
	{"gateway/internal/bridge", nil},
	{"gateway/clientinternal", []string{"gateway/client", "gateway/internal/bridge"}},
	{"gateway/client/streams", []string{"actors/clock", "wal/record", "gateway/client", "gateway/clientinternal",
		"gateway/broker/model", "gateway/due",
		"actors/msg"}},
	{"gateway/client/telemetry", []string{"gateway/client", "gateway/clientinternal"}},
	{"gateway/client", []string{"actors/clock", "wal/record", "gateway/client", "gateway/nats/protocol", "gateway/broker/model",
		"gateway/broker/queue", "gateway/due", "gateway/ops/anygroup", "gateway/ops/propagation", "actors/redact", "actors/msg",
		"actors/configs", "gateway/validate/rules", "gateway/internal/bridge"}},
	{"gateway/nats/wire", []string{"actors", "gateway/nats/server"}},
	{"gateway/nats/server", []string{"actors", "gateway/auth", "gateway/broker/activity"}},
	{"gateway/nats", append([]string{"gateway/nats"}, belowProtocols...)},
	{"gateway/auth", []string{"actors", "coordinator/metadata"}},
	{"gateway/audit", []string{"actors", "coordinator/metadata", "gateway/auth"}},
	{"gateway/quota", []string{"actors", "coordinator/metadata", "gateway/auth"}},
	{"gateway/budget", []string{"gateway/auth"}},
	{"gateway/kafka/conn", []string{"actors", "gateway/auth", "gateway/budget", "gateway/quota", "gateway/broker/activity"}},
	{"gateway/kafka", append([]string{"gateway/kafka"}, belowProtocols...)},
	{"gateway/http", append([]string{"gateway/http", "gateway/kafka/inprocess", "gateway/ops", "gateway/schema", "gateway/mirror/linkapi"},
		belowProtocols...)},
	{"gateway/spelling", nil},
	{"gateway/strictjson", []string{"gateway/spelling", "gateway/schema"}},
	{"gateway/due", []string{"actors/msg", "wal/record"}},
	{"gateway/schema/schemaid", []string{"wal/record"}},
	{"gateway/schema/storage", belowProtocols},
	{"gateway/schema", []string{"gateway/schema", "actors/pattern", "wal/record"}},
	{"gateway/mirror/kinds", []string{"actors/msg", "actors/configs", "coordinator/metadata"}},
	{"gateway/mirror/linkapi", []string{"actors/msg"}},
	{"gateway/mirror", append([]string{"gateway/mirror", "gateway/ops", "gateway/client", "gateway/clientinternal", "gateway/schema"},
		belowProtocols...)},
	{"gateway/ops/anygroup", []string{"actors/clock"}},
	{"gateway/ops/propagation", []string{"actors/clock"}},
	{"gateway/ops/shellword", nil},
	{"gateway/ops/clusterhealth", []string{"actors/wording", "actors/msg", "actors/configs", "actors/nodehealth", "coordinator/metadata",
		"gateway/ops/shellword"}},
	{"gateway/ops/overview", []string{"gateway/auth", "gateway/broker/model", "gateway/ops/anygroup", "gateway/ops/clusterhealth"}},
	{"gateway/ops", append([]string{"gateway/ops", "gateway/mirror/linkapi"}, belowProtocols...)},
	{"gateway/validate/rules", []string{"actors/msg", "wal/record", "gateway/schema/schemaid", "gateway/due", "gateway/broker/model"}},
	{"gateway/validate", []string{"actors", "wal/record", "coordinator/metadata", "gateway/schema/schemaid", "gateway/due",
		"gateway/broker/model", "gateway/validate/rules"}},
	{"cmd/node/certs", []string{"actors", "gateway/auth", "cmd/node/datadir"}},
	{"cmd/node/disks", []string{"actors", "partitions"}},
	{"cmd/node/objectstore", []string{"actors", "wal/objects", "coordinator/metadata", "coordinator/collector", "gateway/ops/adminapi"}},
	{"cmd/node/health", []string{"actors", "partitions", "coordinator/metadata", "coordinator/collector", "gateway/ops", "cmd/node/certs",
		"cmd/node/objectstore", "cmd/node/probes"}},
	{"cmd/node/metrics", []string{"wal", "actors", "partitions", "coordinator", "gateway", "cmd/node/certs", "cmd/node/health",
		"cmd/node/objectstore"}},
	{"cmd/node/probes", []string{"actors", "coordinator/metadata"}},
	{"cmd/node/datadir", []string{"wal", "actors/msg", "coordinator/bootstrap"}},
	{"cmd/node/declared", []string{"actors/msg", "gateway/auth", "cmd/node/datadir"}},
	{"cmd/node/joining", []string{"actors", "coordinator/bootstrap", "coordinator/metadata", "cmd/node/datadir"}},
	{"cmd/node/replicas", []string{"actors/msg", "actors/configs", "coordinator/metadata", "partitions"}},
	{"cmd/troupe/input", []string{"gateway/spelling", "gateway/ops/units"}},
	{"cmd/troupe/version", nil},
	{"cmd/troupe/clientconfig", []string{"actors/msg", "actors/network/certificates", "gateway/auth", "gateway/mirror/cloudauth",
		"cmd/troupe/input", "cmd/troupe/providers"}},
	{"cmd/troupe/offsetsfile", []string{"actors/wording", "cmd/troupe/input"}},
	{"cmd/troupe/providers", []string{"actors/msg", "actors/configs", "cmd/troupe/input"}},
	{"cmd/troupe/settingsfile", []string{"actors/msg", "actors/configs", "cmd/troupe/input", "cmd/troupe/providers"}},
	{"cmd/troupe/cli", []string{"actors", "gateway", "cmd/troupe/clientconfig", "cmd/troupe/input", "cmd/troupe/stall",
		"cmd/troupe/version"}},
	{"cmd/troupe", []string{"wal", "actors", "partitions", "coordinator", "gateway", "cmd", "test/sim", "test/brokersim"}},
	{"cmd", []string{"wal", "actors", "partitions", "coordinator", "gateway", "cmd"}},
	{"test", []string{"wal", "actors", "partitions", "coordinator", "gateway", "cmd", "test"}},
}

// belowProtocols is what all protocols build on.
var belowProtocols = []string{"actors", "wal/record", "coordinator/metadata", "gateway/broker", "gateway/auth", "gateway/quota",
	"gateway/audit", "gateway/budget", "gateway/validate", "gateway/due", "gateway/spelling", "gateway/strictjson"}

// All code may import the first two of these packages, and every test the others.
const (
	invariants, lazyRegexps                                 = "wal/invariants", "actors/lazyregexp"
	longTests, programs, fuzzChecks, freePorts, manualPages = "test/long", "test/program", "test/fuzzing", "test/ports", "test/manual"
	parallelTests, scratchDirs, smallVolumes, polling       = "test/parallel", "test/scratch", "test/volume", "test/poll"
	processes, proxies                                      = "test/process", "test/tcpproxy"
)

// owners name the only folders that may import a dependency, so that it can be understood and replaced in one place. The
// Go client, commands and tests are exempt.
var owners = map[string][]string{
	"github.com/minio/minio-go":           {"wal/objects/s3"},
	"software.sslmate.com/src/go-pkcs12":  {"actors/network/certificates"},
	"github.com/pavlo-v-chernykh":         {"actors/network/certificates"},
	"github.com/tidwall/wal":              {"wal"},
	"github.com/asynkron/protoactor-go":   {"actors"},
	"go.etcd.io/raft/v3":                  {"partitions"},
	"github.com/nats-io/nats-server":      {"actors/network/bus", "gateway/nats/server"},
	"github.com/nats-io/nats.go":          {"actors/network/bus"},
	"github.com/spf13/cobra":              {"cmd/troupe"},
	"github.com/twmb/franz-go/pkg/kmsg":   {"gateway"},
	"github.com/twmb/franz-go/pkg/kadm":   {"gateway"},
	"github.com/prometheus/client_golang": {"gateway"},
}

// errorCodes is the package with Kafka's error codes.
const errorCodes = "github.com/twmb/franz-go/pkg/kerr"

// coded are the only packages of wal and actors that may import errorCodes. The log and the actors say what happened;
// partitions, coordinators and the gateway decide which code the client gets.
var coded = []string{
	"wal/record", // Kafka defines the code for each fault of a record batch
	"actors/msg", // an answer has the code that the client gets
}

func TestLogsAndActorsKnowNoKafkaErrorCodes(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest || !below(s.pkg, "wal") && !below(s.pkg, "actors") || slices.Contains(coded, s.pkg) {
			continue
		}
		if slices.Contains(s.imports, errorCodes) {
			t.Errorf("%s imports %s: return an error of its own, or one of actors/msg", s.path, errorCodes)
		}
	}
}

func TestImportArrows(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range s.imports {
			if ours, ok := strings.CutPrefix(imp, module); ok {
				checkArrow(t, s, ours)
			}
		}
	}
}

func checkArrow(t *testing.T, s source, ours string) {
	for _, a := range arrows {
		if !below(s.pkg, a.folder) {
			continue
		}
		forTests := slices.Contains([]string{longTests, programs, fuzzChecks, freePorts, manualPages, parallelTests, scratchDirs,
			smallVolumes, polling, processes, proxies}, ours)
		if ours == s.pkg || ours == invariants || ours == lazyRegexps || s.isTest && forTests {
			return
		}
		for _, may := range a.may {
			if below(ours, may) {
				return
			}
		}
		t.Errorf("%s imports %s, but %s may import only %v", s.path, ours, a.folder, a.may)
		return
	}
	t.Errorf("%s is in a folder without a rule", s.path)
}

func TestDependenciesHaveOneOwner(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest || below(s.pkg, "test") || below(s.pkg, "cmd") || below(s.pkg, "gateway/client") || s.pkg == "gateway/clientinternal" {
			continue
		}
		for _, imp := range s.imports {
			for dep, owner := range owners {
				if below(imp, dep) && !slices.ContainsFunc(owner, func(folder string) bool { return below(s.pkg, folder) }) {
					t.Errorf("%s imports %s, which only %s may know", s.path, imp, owner)
				}
			}
		}
	}
}
