package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestConditionalProduceAndLookup(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t)
	for topic, address := range map[string]string{"kafka": kafka, "nats": "nats://" + nats} {
		runShell(t, nil, "", "topic", "create", topic, "--set", "conditional.writes=key", "-b", kafka)
		for _, step := range []struct{ in, command, want string }{
			{"", "lookup T a", "the key is absent\nexit 4"},
			{"1\n2\n", "produce T -k a --if-key-absent", "produced 2 records"},
			{"3\n", "produce T -k a --if-key-offset 0", "the key's latest offset is 1, want offset 0\nexit 4"},
			{"3\n", "produce T -k a --if-end-offset 2 --json", `"first_offset": 2`},
			{"", "lookup T a --format %v@%o", "3@2"},
			{"", "lookup T YQ== --key-encoding base64 --partition 0 --json", `"value": "3"`},
			{"4\n", "produce T --if-key-absent", "see --key and --partition"},
			{"4\n", "produce T -k a --if-end-offset 3 --acks 1", "exit 2"},
			{"", "produce T -k a --if-end-offset 3", "the input has no record"},
			{"4\n", "produce T --header Troupe-If-End-Offset=0", "reserved for conditions"},
		} {
			args := strings.Fields(strings.Replace(step.command, " T ", " "+topic+" ", 1))
			if got := runShell(t, nil, step.in, append(args, "-b", address)...); !strings.Contains(got, step.want) {
				t.Errorf("%s over %s: got %q, want it to contain %q", step.command, topic, got, step.want)
			}
		}
	}
}
