package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

// operatorSteps run in this order, each as a user with only the permissions that the manual lists for its command. A step is the command
// as the manual has it, further arguments, and parts of the output as for aclShell.want. It must succeed, unless a part is "exit 1".
var operatorSteps = [][]string{
	{"cluster check", "HTTP --wait 1m"},
	{"cluster check-node", "HTTP --wait 1m"},
	{"cluster status", "", "4 partitions, 0 without", "-shop"},
	{"cluster doctor", "--json", "-incomplete", "exit 1"},
	{"top", "--once"},
	{"acl add", "eve read --topic x"},
	{"acl list", "", "User:hidden"},
	{"acl test", "hidden alter --cluster", "allowed"},
	{"acl remove", "gone"},
	{"acl refused", ""},
	{"acl mode", "on"},
	{"user add", "eve"},
	{"user password", "gone"},
	{"user list", "", "gone"},
	{"user remove", "gone"},
	{"quota set", "user:eve producer_byte_rate=5"},
	{"quota list", "", "user:gone"},
	{"quota remove", "user:gone producer_byte_rate"},
	{"cluster config --set", "log.retention.ms=999999999"},
	{"cluster config", ""},
	{"cluster log-level", "info"},
	{"bounds list", "--json", `"in_use": "2"`, "-incomplete"},
	{"bounds set", "shop. partitions=1", "were not compared"},
	{"bounds remove", "shop."},
	{"link list", ""},
	{"log verify", ""},
	{"group describe", "shop.readers", "shop.orders"},
	{"group why", "shop.readers"},
	{"partition describe", "shop.orders"},
	{"txn list", "", "shop.pay"},
	{"txn describe", "shop.pay", "shop.orders"},
	{"txn why", "shop.pay", "open in 1 partition"},
	{"txn abort --partition", "shop.orders:0 --producer-id PRODUCER --yes", "`troupe txn abort shop.pay`", "exit 1"},
	{"partition recover --include __transaction_state", "--lost --unsafe", "aborted 0 orphaned"},
	{"txn abort", "shop.pay --yes"},
	{"partition elect", "shop.single"},
	{"partition elect --all", ""},
	{"cluster backup", ""},
	{"storage restore", "shop.orders --as restored"},
	{"storage adopt", "--yes"},
	{"cluster balance", ""},
	{"cluster balance --pause", ""},
	{"topic alter --replication-factor", "3 shop.orders"},
	{"cluster move", "shop.single --to 3"},
	{"cluster drain", "3", "offline, in 1 topic (", "no other replica", "(hidden topic ", "you need Describe", "-shop", "exit 1"},
	{"cluster undrain", "3"},
	{"cluster decommission", "9", "node 9", "exit 1"},
	{"cluster recover", "--unsafe --yes", "needs no recovery", "exit 1"},
	{"partition recover", "--leaderless --node 3 --unsafe", "nothing to recover", "exit 1"},
	{"partition recover --lost", "--unsafe", "no partition is lost"},
}

// readPermissions returns the row of each command in the manual's table, and for each row the arguments of `troupe acl add USER`.
func readPermissions(t *testing.T) (rows map[string]int, grants [][]string) {
	_, table, _ := strings.Cut(readReference(t, "permissions.md"), "| command of `troupe` |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows = map[string]int{}
	for row, line := range strings.Split(table, "\n")[2:] {
		cells := strings.Split(line, "|")
		for command := range strings.SplitSeq(cells[1], ",") {
			rows[strings.Trim(command, " `")] = row
		}
		grants = append(grants, nil)
		for i, resource := range []string{"--cluster", "--topic *", "--group *", "--transactional-id *"} {
			for operation := range strings.FieldsSeq(strings.NewReplacer(",", "", "Configs", "-configs").Replace(cells[2+i])) {
				grants[row] = append(grants[row], strings.ToLower(operation)+" "+resource)
			}
		}
	}
	return rows, grants
}

func readReference(t *testing.T, page string) string {
	text, err := os.ReadFile("../../docs/reference/" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryCommandOfOperatorsHasPermissionsAndAStep(t *testing.T) {
	rows, _ := readPermissions(t)
	commands := regexp.MustCompile(`(?m)^#+ (?:troupe )?((?:cluster|partition|txn|bounds|quota|acl) \S+)$`).
		FindAllStringSubmatch(readReference(t, "commands.md"), -1)
	if len(commands) == 0 {
		t.Fatal("got no commands from commands.md, want those of operators")
	}
	for _, match := range commands {
		if _, listed := rows[match[1]]; !listed {
			t.Errorf("got no permissions for %q in permissions.md, want a row", match[1])
		}
	}
	for command := range rows {
		if !slices.ContainsFunc(operatorSteps, func(step []string) bool { return step[0] == command }) {
			t.Errorf("got no step for %q, want one in operatorSteps", command)
		}
	}
}

func TestOperatorsNeedOnlyTheManualsPermissionsAndMissNothingHidden(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s, nodes := startACLCluster(t)
	rows, grants := readPermissions(t)
	for row, all := range grants {
		for _, grant := range all {
			s.want("admin", fmt.Sprintf("acl add row%d %s", row, grant), "-exit")
		}
	}
	for _, line := range []string{
		"topic create shop.orders -p 1 -r 3", "topic create shop.single -p 1 -r 1", "bounds set shop. partitions=9",
		"user add gone", "acl add gone read --topic x", "quota set user:gone producer_byte_rate=5",
		"acl add reader read --topic shop.orders", "acl add team all --prefix --topic team. --topic dlq.team. --group team.",
		"acl add denied all --cluster --topic * --transactional-id *", "acl add denied all --deny --transactional-id shop.pay",
		"acl add watcher describe --group * --transactional-id *", "acl add hidden all --cluster",
	} {
		s.want("admin", line, "-exit")
	}
	for _, n := range nodes { // until it has the last ACL
		s.await("hidden", "acl refused --json --operator "+n.HTTPAddr(), "[")
	}
	s.want("admin", "group reset shop.readers --topic shop.orders --to start --execute", "-exit")
	producer := s.beginTransaction("shop.pay", "shop.orders")

	s.want("reader", "partition describe shop.orders", "is open", "-no coordinator knows", "-shop.pay")
	s.want("denied", "txn abort --yes --partition shop.orders:0 --producer-id "+producer, "Describe on all transactional ids", "exit 1")
	const abortOrphans = "partition recover --lost --unsafe --include __transaction_state"
	s.want("denied", abortOrphans, "Describe on all transactional ids", "exit 1")
	s.want("hidden", abortOrphans, "ACLs hide topics", "exit 1")
	s.want("watcher", "group describe shop.readers", "lag -")
	s.want("watcher", "txn why shop.pay", "topics that you may not describe")
	s.want("hidden", "bounds list", "unknown", "were not compared")
	s.want("hidden", "cluster doctor", "only 0 of 4 topics")
	s.wantInConsole("hidden", `"partitions":4,`)
	s.wantInConsole("team", `"partitions":0,`)

	fill := strings.NewReplacer("HTTP", nodes[0].HTTPAddr(), "PRODUCER", producer)
	for _, step := range operatorSteps {
		unwanted := "-\nexit"
		if slices.Contains(step, "exit 1") {
			unwanted = "-AUTHORIZATION"
		}
		s.want(fmt.Sprint("row", rows[step[0]]), step[0]+" "+fill.Replace(step[1]), slices.Concat(step[2:], []string{unwanted})...)
	}

	s.want("team", "queue create team.jobs -p 1", "-exit")
	s.want("team", "queue delete team.jobs --delete-topics", "were not checked", "-exit")
	if err := nodes[2].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.await("hidden", "cluster status", " 1 without a leader")
	s.await("hidden", "partition recover --leaderless --node 3 --unsafe --yes", "ACLs hide topics")
	if got := s.readConsole("admin", "topics/shop.single"); !strings.Contains(got, `"in_sync":[`) {
		t.Errorf("got %s, want a list as the ISR of a partition without a leader, since the page fails on null", got)
	}
}

// startACLCluster is newACLShell with three nodes and an object store.
func startACLCluster(t *testing.T) (aclShell, []*node.Node) {
	return startACLClusterWith(t, func(*node.Options) {})
}

func startACLClusterWith(t *testing.T, change func(*node.Options)) (aclShell, []*node.Node) {
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	peers, store, nodes := ports.Free(t, 3), scratch.Dir(t), make([]*node.Node, 3)
	var starting sync.WaitGroup
	for i, peer := range peers {
		o := node.Options{ID: int32(i + 1), Dir: scratch.Dir(t), HTTP: "127.0.0.1:0", Peer: peer, Seeds: peers, PeerTLS: node.PeerTLSOff,
			Kafka: []node.Listener{{Name: "SASL_PLAINTEXT", Bind: "127.0.0.1:0"}}, ObjectStore: objects.Directory(store),
			Static: map[string]string{"sasl.oauthbearer.unsecured.tokens": "true", "super.users": "User:admin",
				"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}, SetLogLevel: func(zerolog.Level) {}}
		change(&o)
		starting.Go(func() {
			n, err := node.Start(ctx, o)
			if err != nil {
				t.Error(err)
			}
			nodes[i] = n
		})
	}
	starting.Wait()
	t.Cleanup(func() {
		var stopping sync.WaitGroup
		for _, n := range nodes {
			if n != nil {
				stopping.Go(func() { n.Stop(context.Background()) })
			}
		}
		stopping.Wait()
	})
	if t.Failed() {
		t.FailNow()
	}
	s := aclShell{t, map[string]string{"TROUPE_BOOTSTRAP": nodes[0].KafkaAddr(), "TROUPE_OPERATOR": nodes[0].HTTPAddr(),
		cli.NewPasswordVariable: "a new password"}}
	s.want("admin", "cluster check --wait 1m "+nodes[0].HTTPAddr(), "-exit", "faults are hidden", "-not healthy", "-stopping")
	return s, nodes
}

// await repeats a command until its output has a part.
func (s aclShell) await(who, command, part string) {
	s.Helper()
	poll.NoError(s, func() error {
		got := s.run(who, command)
		return poll.Want(strings.Contains(got, part), "%s as %s: got %s, want %q in it", command, who, got, part)
	})
}

// beginTransaction leaves a transaction open, and returns its producer id.
func (s aclShell) beginTransaction(id, topic string) string {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.env["TROUPE_BOOTSTRAP"]), kgo.TransactionalID(id),
		kgo.SASL(oauth.Auth{Token: unsignedTokenOf("admin")}.AsMechanism()), kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(cl.Close)
	if err := cl.BeginTransaction(); err != nil {
		s.Fatal(err)
	}
	r, err := cl.ProduceSync(s.Context(), &kgo.Record{Topic: topic}).First()
	if err != nil {
		s.Fatal(err)
	}
	return fmt.Sprint(r.ProducerID)
}

// wantInConsole checks the data of the console's first page, which must name none of the topics of shop.
func (s aclShell) wantInConsole(who, want string) {
	s.Helper()
	if got := s.readConsole(who, "cluster"); !strings.Contains(got, want) || strings.Contains(got, "shop.") {
		s.Errorf("the console for %s: got %s, want %s, and no name of a topic", who, got, want)
	}
}

func (s aclShell) readConsole(who, path string) string {
	s.Helper()
	q, _ := http.NewRequestWithContext(s.Context(), http.MethodGet, "http://"+s.env["TROUPE_OPERATOR"]+"/console/api/"+path, nil)
	q.Header.Set("Authorization", "Bearer "+unsignedTokenOf(who))
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		s.Fatal(err)
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}
