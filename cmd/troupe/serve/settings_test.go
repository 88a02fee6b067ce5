package serve

import (
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
)

// resolved runs the settings through flags, environment and file, FILE in the arguments being the file's name.
func resolved(t *testing.T, args []string, env map[string]string, file string) (*settings, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	var s settings
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	s.declare(f)
	if file != "" {
		args = append(args, "--config", path)
	}
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	err := s.resolve(f, func(name string) (string, bool) { v, ok := env[name]; return v, ok })
	return &s, err
}

func TestFlagBeatsEnvironmentBeatsFileBeatsDefault(t *testing.T) {
	env := map[string]string{"TROUPE_DATA": "/env"}
	for _, c := range []struct {
		name string
		args []string
		env  map[string]string
		file string
		data string
		from string
	}{
		{"nothing said", nil, nil, "", "./data", "default"},
		{"file", nil, nil, "data: /file", "/file", "file "},
		{"environment over file", nil, env, "data: /file", "/env", "environment TROUPE_DATA"},
		{"flag over environment and file", []string{"--data", "/flag"}, env, "data: /file", "/flag", "flag"},
		{"a flag that says the default is a flag", []string{"--data", "./data"}, env, "data: /file", "./data", "flag"},
		{"an empty variable says nothing", nil, map[string]string{"TROUPE_DATA": ""}, "data: /file", "/file", "file "},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := resolved(t, c.args, c.env, c.file)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Join(s.data, ",") != c.data || !strings.HasPrefix(string(s.origins["data"]), c.from) {
				t.Errorf("data %q from %q, want %q from %q", s.data, s.origins["data"], c.data, c.from)
			}
		})
	}
}

func TestEverySettingComesFromEverywhere(t *testing.T) {
	file := "node-id: 3\ndata: d\nkafka: [A=h:1, B=h:2]\nkafka-advertise: A=x:1\nhttp: off\npprof: true\nrack: r\nlog-level: warn\n" +
		"log-format: json\nmemory-limit: 1GiB\nset: {num.partitions: 3, log.retention.hours: 2}\n"
	fromFile, err := resolved(t, nil, nil, file)
	if err != nil {
		t.Fatal(err)
	}
	fromEnv, err := resolved(t, nil, map[string]string{
		"TROUPE_NODE_ID": "3", "TROUPE_DATA": "d", "TROUPE_KAFKA": "A=h:1, B=h:2", "TROUPE_KAFKA_ADVERTISE": "A=x:1", "TROUPE_HTTP": "off",
		"TROUPE_PPROF": "true", "TROUPE_RACK": "r", "TROUPE_LOG_LEVEL": "warn", "TROUPE_LOG_FORMAT": "json", "TROUPE_MEMORY_LIMIT": "1GiB",
		"TROUPE_SET": "num.partitions=3;log.retention.hours=2",
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	fromFlags,
		err := resolved(t, strings.Fields("--node-id 3 --data d --kafka A=h:1 --kafka B=h:2 --kafka-advertise A=x:1 --http off --pprof "+
		"--rack r --log-level warn --log-format json --memory-limit 1GiB --set num.partitions=3 --set log.retention.hours=2"), nil, "")
	if err != nil {
		t.Fatal(err)
	}
	show := func(s *settings) string {
		return strings.Join([]string{
			string(rune('0' + s.nodeID)), strings.Join(s.data, ","), strings.Join(s.kafka, ","), strings.Join(s.advertise, ","), s.http,
			map[bool]string{true: "pprof"}[s.pprof],
			s.rack, s.logLevel, s.logFormat, s.memoryLimit, strings.Join(configflag.Pairs(s.kafkaConfig), ","),
		}, " ")
	}
	const want = "3 d A=h:1,B=h:2 A=x:1 off pprof r warn json 1GiB log.retention.hours=2,num.partitions=3"
	for name, s := range map[string]*settings{"file": fromFile, "environment": fromEnv, "flags": fromFlags} {
		if got := show(s); got != want {
			t.Errorf("%s: %s\nwant %s", name, got, want)
		}
	}
}

// YAML has 010 be eight and 1.10 the number 1.1, and readers of its older version take no for false.
func TestSettingsInAFileAreTheTextThatWasTyped(t *testing.T) {
	for _, typed := range []string{
		"010", "0600000", "1.10", "1e3", "1_000", "0x10", "0b11", "+5", "-0", ".inf", ".nan", "true", "True", "yes", "no", "on", "OFF",
		"2024-01-01",
		"2024-01-01T00:00:00Z", "12:30:45", "Zürich", "a b",
	} {
		for _, written := range []string{typed, typed + "  # a comment", `"` + typed + `"`, "'" + typed + "'", "!!str " + typed,
			"&x " + typed} {
			s,
				err := resolved(t, nil, nil, "rack: "+written+"\nkafka: [x, "+typed+"]\nset:\n  some.config: "+written+"\n  a.list:\n  - "+
				written+"\n  - "+written+"\n")
			if err != nil {
				t.Errorf("%s: %v", written, err)
				continue
			}
			got := []string{s.rack, s.kafkaConfig["some.config"], s.kafkaConfig["a.list"], s.kafka[1]}
			if want := []string{typed, typed, typed + "," + typed, typed}; !slices.Equal(got, want) {
				t.Errorf("%s is read as %q, want %q", written, got, want)
			}
		}
	}
}

func TestNullInAFileIsNoValue(t *testing.T) {
	for _, written := range []string{"", "~", "null"} {
		if s, err := resolved(t, nil, nil, "data: "+written+"\nrack: r\n"); err != nil || !slices.Equal(s.data, []string{"./data"}) ||
			s.origins["data"] != fromDefault {
			t.Errorf("data: %s is %q from %s, %v; want the default", written, s.data, s.origins["data"], err)
		}
	}
	if s, err := resolved(t, nil, nil, "rack: 'null'\n"); err != nil || s.rack != "null" {
		t.Errorf("a quoted null is %q, %v; want the text", s.rack, err)
	}
}

func TestNumbersInAFileMayBeAsHelmPrintsThem(t *testing.T) {
	s, err := resolved(t, nil, nil, "nats-connections: 1e+06\nmemory-limit: \"1.073741824e+09\"\nset: {log.retention.ms: 6.048e+08}\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := s.kafkaConfig["log.retention.ms"]; s.natsMax != 1e6 || s.memoryLimit != "1073741824" || got != "604800000" {
		t.Errorf("got %d, %s and %s, want 1000000, 1073741824 and 604800000", s.natsMax, s.memoryLimit, got)
	}
}

func TestNumbersInAFileAreReadAsThoseOfFlags(t *testing.T) {
	s, err := resolved(t, nil, nil, "node-id: 010\nset: {num.partitions: 0600}\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := s.kafkaConfig["num.partitions"]; s.nodeID != 10 || got != "0600" {
		t.Errorf("got node-id %d and num.partitions %s, want 10 and 0600", s.nodeID, got)
	}
	if _, err := resolved(t, nil, nil, "nats-connections: 1e4\n"); err == nil || !strings.Contains(err.Error(), `got "1e4"`) {
		t.Errorf("got %v, want an error that names the value", err)
	}
}

func TestLeadingZerosDoNotMakeANumberOctal(t *testing.T) {
	for typed, want := range map[string]int32{"010": 10, "0": 0, "00": 0, "0x10": 16, "7": 7} {
		fromFlag, err := resolved(t, []string{"--node-id", typed}, nil, "")
		if err != nil || fromFlag.nodeID != want {
			t.Errorf("--node-id %s is %d, %v; want %d", typed, fromFlag.nodeID, err, want)
		}
		fromEnv, err := resolved(t, nil, map[string]string{"TROUPE_NODE_ID": typed}, "")
		if err != nil || fromEnv.nodeID != want {
			t.Errorf("TROUPE_NODE_ID=%s is %d, %v; want %d", typed, fromEnv.nodeID, err, want)
		}
	}
}

func TestASettingsFileIsReadAsItIsMarked(t *testing.T) {
	const text = "rack: Zürich\r\nset:\r\n  log.retention.ms: 5\r\n"
	utf16 := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, file := range map[string]string{
		"UTF-8": text, "a byte-order mark": "\ufeff" + text, "UTF-16, little-endian": utf16(binary.LittleEndian),
		"UTF-16, big-endian":   utf16(binary.BigEndian),
		"lines that end in CR": strings.ReplaceAll(text, "\n", ""), "Latin-1 in a comment": text + "# Z\xfcrich",
	} {
		if s, err := resolved(t, nil, nil, file); err != nil || s.rack != "Zürich" || s.kafkaConfig["log.retention.ms"] != "5" {
			t.Errorf("%s: rack %q, configs %v, %v", name, s.rack, s.kafkaConfig, err)
		}
	}
	for name, c := range map[string]struct{ file, want string }{
		"Latin-1": {"node-id: 1\nrack: Z\xfcrich\n",
			"line 2 is not UTF-8, and the file has no byte-order mark that names its encoding; save it as UTF-8"},
		"UTF-16 without a mark": {utf16(binary.LittleEndian)[2:], "no byte-order mark"},
	} {
		if _, err := resolved(t, nil, nil, c.file); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want one that says %q", name, err, c.want)
		}
	}
}

func TestAddressesMayBeTypedInAnyUsualForm(t *testing.T) {
	const want = "a:1 b:2"
	for name, read := range map[string]func() (*settings, error){
		"a list in the file":   func() (*settings, error) { return resolved(t, nil, nil, "seeds: [a:1, b:2]\nkafka: ['a:1', 'b:2']") },
		"one text in the file": func() (*settings, error) { return resolved(t, nil, nil, "seeds: a:1, b:2\nkafka: a:1, b:2") },
		"variables that end in CR": func() (*settings, error) {
			return resolved(t, nil, map[string]string{"TROUPE_SEEDS": "a:1, b:2\r", "TROUPE_KAFKA": "a:1,b:2\r"}, "")
		},
		"flags with a blank": func() (*settings, error) {
			return resolved(t, []string{"--seeds", "a:1, b:2", "--kafka", "a:1", "--kafka", "b:2"}, nil, "")
		},
	} {
		s, err := read()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		s.kafka[0] = "X=" + s.kafka[0] // two listeners need two names
		if _, err := s.node(io.Discard); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := strings.Join(s.seeds, " "); got != want {
			t.Errorf("%s: seeds %q, want %q", name, got, want)
		}
		if got := strings.TrimPrefix(strings.Join(s.kafka, " "), "X="); got != want {
			t.Errorf("%s: listeners %q, want %q", name, got, want)
		}
	}
}

func TestKafkaConfigsAreLayeredOneByOne(t *testing.T) {
	s, err := resolved(t, []string{"--set", "a=flag"}, map[string]string{"TROUPE_SET": "a=env\nb=env,env"},
		"set: {a: file, b: file, c: [x, y], d: 0.5}")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(configflag.Pairs(s.kafkaConfig), " "), "a=flag b=env,env c=x,y d=0.5"; got != want {
		t.Errorf("in force: %s, want %s", got, want)
	}
	if s.origins["set.a"] != fromFlag || s.origins["set.b"] != "environment TROUPE_SET" ||
		!strings.HasPrefix(string(s.origins["set.c"]), "file ") {
		t.Errorf("origins: %v", s.origins)
	}
}

func TestBadSettingsAreNamed(t *testing.T) {
	for _, c := range []struct {
		name string
		env  map[string]string
		file string
		want string
	}{
		{"an unknown key", nil, "dta: x",
			`there is no setting "dta"; allowed are admin-anywhere, anonymous-recovery, commit-log-size, data, http,`},
		{"the file does not name itself", nil, "config: x", `there is no setting "config"`},
		{"no YAML", nil, "data: [", "troupe.yaml"},
		{"a map for a value", nil, "data: {a: b}", "data: want a value or a list, not a map"},
		{"a number that is none", map[string]string{"TROUPE_NODE_ID": "one"}, "", `node-id from environment TROUPE_NODE_ID: got "one"`},
		{"a switch that is neither on nor off", nil, "pprof: yes", `got "yes", want true or false`},
		{"a config without a value", map[string]string{"TROUPE_SET": "num.partitions"}, "", `"num.partitions" is not KEY=VALUE`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := resolved(t, nil, c.env, c.file)
			if err == nil || !strings.Contains(err.Error(), c.want) || !cli.IsMisuse(err) {
				t.Errorf("error %v (misuse %v), want a misuse that says %q", err, err != nil && cli.IsMisuse(err), c.want)
			}
		})
	}
}

// A node whose seeds are in TROUPE_SEED would found a cluster of its own.
func TestAMisspeltVariableIsRefused(t *testing.T) {
	var s settings
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	s.declare(f)
	ofKubernetes := []string{"TROUPE_SERVICE_HOST", "TROUPE_PORT", "TROUPE_PORT_9092_TCP_ADDR", "TROUPE_PEERS_SERVICE_PORT"}
	strange, err := checkVariables(f, append(ofKubernetes, "HOME", "TROUPE_SEEDS", "TROUPE_OPERATOR", "TROUPE_VERSION"))
	if err != nil || strings.Join(strange, " ") != "TROUPE_VERSION" {
		t.Errorf("strange are %v, %v", strange, err)
	}
	for misspelt, meant := range map[string]string{"TROUPE_SEED": "TROUPE_SEEDS", "TROUPE_NODEID": "TROUPE_NODE_ID",
		"TROUPE_KAFKA_ADVERTISED": "TROUPE_KAFKA_ADVERTISE"} {
		if _, err := checkVariables(f, []string{misspelt}); !cli.IsMisuse(err) || !strings.HasSuffix(err.Error(), meant+"?") {
			t.Errorf("%s: %v", misspelt, err)
		}
	}
}

func TestVariableMayHoldPasswords(t *testing.T) {
	const jaas = `PlainLoginModule required user_ann="a;b=c";`
	s, err := resolved(t, nil, map[string]string{"TROUPE_SET": "sasl.jaas.config=" + jaas + "num.partitions=3"}, "")
	if err != nil || s.kafkaConfig["sasl.jaas.config"] != jaas || s.kafkaConfig["num.partitions"] != "3" {
		t.Errorf("got %q, %v", s.kafkaConfig, err)
	}
	if _, err := resolved(t, nil, map[string]string{"TROUPE_SET": `ssl.key.password=x;hunter2`}, ""); err == nil ||
		strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want an error without the password", err)
	}
}

func TestCommitLogSizeReachesTheNode(t *testing.T) {
	const invalid = 1
	for text, want := range map[string]int64{
		"auto": 0, "off": -1, "64KiB": 64 << 10, "1000000": 1e6, "64GiB": 64 << 30,
		"65535": invalid, "65GiB": invalid, "0": invalid, "1GB": invalid,
	} {
		s, err := resolved(t, nil, nil, "commit-log-size: "+text+"\n")
		if err != nil {
			t.Fatal(err)
		}
		o, err := s.node(io.Discard)
		if (err != nil) != (want == invalid) || err == nil && o.CommitLogBytes != want {
			t.Errorf("%s: got %d, %v; want %d, where %d is an error", text, o.CommitLogBytes, err, want, invalid)
		}
	}
}
