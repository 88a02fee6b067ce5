package cluster

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// Two of three nodes are killed, one after the other. The operator's commands must answer all the time, even without a
// leader of the metadata log.
func TestOperatorCommandsAnswerWithoutLeaders(t *testing.T) {
	long.Test(t)
	t.Parallel()
	troupe := program.Troupe(t)
	c := Start(t, Nodes(3), Room(0))
	says := func(line, want string) {
		t.Helper()
		said := ""
		poll.Until(t, "troupe "+line+" says "+want, func() bool {
			cmd := exec.Command(troupe, strings.Fields(line)...)
			if !strings.Contains(line, "--timeout") {
				cmd.Args = append(cmd.Args, "--timeout=6s")
			}
			cmd.Env = append(cmd.Environ(), "TROUPE_BOOTSTRAP="+c.Node(1).Kafka, "TROUPE_OPERATOR="+c.Node(1).HTTP)
			out, _ := cmd.CombinedOutput()
			if text := string(out); text != said {
				t.Logf("troupe %s\n%s", line, text)
				said = text
			}
			return strings.Contains(said, want)
		})
	}
	// Commands that print their result only the first time get a timeout that they don't reach.
	says("topic create solo --partitions 3 --replication-factor 1 --timeout 1m", "created solo")
	says("cluster drain 3", "node 3 still leads partitions that have no other replica")
	says("cluster undrain 3", "in service")
	says("group reset readers --topic solo --to start --execute", "solo   2")

	c.Node(3).Kill()
	says("cluster status", "no answer")
	says("topic describe solo", "LEADER_NOT_AVAILABLE")
	says("group describe readers", "-    -    -")
	says("consume solo --until-end", "`troupe partition describe solo` says why")

	c.Node(2).Kill()
	says("cluster status", "no leader of the metadata log responds")
	says("partition describe solo", "solo:0")
	says("cluster drain 1", "`troupe cluster status` shows which nodes respond")
	says("cluster balance --timeout 15s", "a majority of its voters")
	says("partition recover --leaderless --unsafe --node 1", "see `troupe cluster recover --help`")
	says("cluster recover --unsafe --yes --timeout 1m", "continues with the metadata")
	says("partition recover --leaderless --unsafe --node 1 --yes --timeout 1m", "can be used again")
}
