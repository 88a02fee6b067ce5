//go:build e2e

package links

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

var (
	firstSeed = flag.Uint64("links.seed", 1, "the first seed of the differential test")
	seeds     = flag.Uint64("links.seeds", 0, "run the differential test with all moves for that many seeds")
)

func TestApplicationUsesEveryCarriedKind(t *testing.T) {
	for _, k := range kinds.All {
		if k.CarriedBy(kinds.Switchover) && !slices.ContainsFunc(features, func(f feature) bool { return f.kind == k }) {
			t.Errorf("got no feature that uses %s, want one for each kind that a switchover carries", k.Name)
		}
	}
}

// journey is one run of the application, which may be moved between two clusters.
type journey struct {
	t             *testing.T
	seed          uint64
	active, other secureSite
	linked        bool
	order         []int
	next          int
	seen          map[int]string
	// excused are the kinds that may differ from now on. The application no longer uses them.
	excused map[*kinds.Kind]bool
}

const roundsOfJourney = 4

func newJourney(t *testing.T, seed uint64, active, other secureSite) *journey {
	active.install()
	return &journey{t: t, seed: seed, active: active, other: other, order: rand.New(rand.NewPCG(seed, 0)).Perm(len(features)),
		seen: map[int]string{}, excused: map[*kinds.Kind]bool{}}
}

func (j *journey) featureAt(step int) feature { return features[j.order[step%len(features)]] }

func (j *journey) runTo(end int) {
	for ; j.next < end; j.next++ {
		f := j.featureAt(j.next)
		if j.excused[f.kind] {
			continue
		}
		j.seen[j.next] = fmt.Sprint(f.step(j.active, j.next/len(features), rand.New(rand.NewPCG(j.seed, uint64(j.next))).IntN(1000)))
		if j.linked && f.kind == kinds.Topics { // not before the switchover, which is to find recent changes
			j.awaitTopics()
		}
	}
}

// TestMovedApplicationObservesTheSame compares what an application observes with and without a move, at a random step of its second round.
// Without -links.seeds, the only move is a switchover and back. Each seed also draws a sequence of steps for a smaller application
// (sequences_test.go).
func TestMovedApplicationObservesTheSame(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+max(*seeds, 1); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareJourneys(t, seed) })
	}
	for first := 0; first < cmp.Or(int(*seeds), len(usualSequences)); first += sequencesAtOnce {
		t.Run("sequences", func(t *testing.T) {
			for n := first; n < min(first+sequencesAtOnce, cmp.Or(int(*seeds), len(usualSequences))); n++ {
				seed := *firstSeed + uint64(n)
				random := rand.New(rand.NewPCG(seed, 1))
				steps := drawSequence(random)
				if *seeds == 0 {
					steps = usualSequences[n]
				}
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runSequence(t, random, steps) })
			}
		})
	}
}

const sequencesAtOnce = 4

// usualSequences run without -links.seeds. They have each kind of step but the long wait.
var usualSequences = [][]step{
	{{name: "restart"}, {name: "restore with an old gap"}, {name: "move", test: testHasLeft}, {name: "back"},
		{name: "rollback", snapshot: 3}, {name: "back"}},
	{{name: "restore"}, {name: "switchover", test: testRuns}, {name: "restore with an old gap"}, {name: "switchover", accepts: true},
		{name: "failover and failback", test: testRuns}},
}

var withAdmin = []cluster.Option{cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin")}

func compareJourneys(t *testing.T, seed uint64) {
	program.Troupe(t)
	alone := cluster.Start(t, append(withAdmin, cluster.Nodes(1), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("transaction.state.log.num.partitions", "1"))...)
	undisturbed := newJourney(t, seed, visitSecurely(t, alone), secureSite{})
	undisturbed.runTo(roundsOfJourney * len(features))
	moves := map[string]func(j *journey, at int){
		"switchover": (*journey).withSwitchover, "switchover and back": (*journey).withSwitchoverAndBack, "import": (*journey).withImport,
		"failover": (*journey).withFailover, "failback": (*journey).withFailback, "restore": (*journey).withRestore}
	random := rand.New(rand.NewPCG(seed, seed))
	for _, name := range slices.Sorted(maps.Keys(moves)) {
		at := len(features) + random.IntN(len(features))
		if *seeds == 0 && name != "switchover and back" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			p := startPair(t, 1, withAdmin...)
			j := newJourney(t, seed, visitSecurely(t, p.East), visitSecurely(t, p.West))
			j.runTo(len(features))
			moves[name](j, at)
			j.runTo(roundsOfJourney * len(features))
			for _, step := range slices.Sorted(maps.Keys(j.seen)) {
				if got, want := j.seen[step], undisturbed.seen[step]; got != want {
					t.Errorf("%s at step %d, after a move at step %d: got %s, want %s", j.featureAt(step).kind.Name, step, at, got, want)
				}
			}
		})
	}
}

// moved continues in the other cluster, without what the table says that an operation does not carry.
func (j *journey) moved(op kinds.Operation) {
	j.active, j.other = j.other, j.active
	for _, k := range kinds.All {
		if extent := k.In(op).Extent; extent == kinds.None || extent == kinds.Partly {
			j.excused[k] = true
		}
	}
}

func (j *journey) link() {
	j.other.link("create", "dr", "--from", j.active.kafka, "--from-config", j.active.flags[1])
	j.linked = true
	j.awaitTopics()
	poll.NoError(j.t, func() error { return j.other.hasCommitted("standing", orders, 1) })
}

func (s *site) topics() []string {
	listed, err := s.admin.ListTopics(s.ctx())
	check(s.t, err)
	return slices.DeleteFunc(listed.Names(), func(name string) bool {
		return strings.HasPrefix(name, "__") || strings.Contains(name, msg.ForkInfix)
	})
}

// awaitTopics waits until all topics follow. It deletes the copies of deleted ones, which is left to the operator.
func (j *journey) awaitTopics() {
	topics := j.active.topics()
	j.other.awaitFollowing("dr", topics...)
	for _, name := range j.other.topics() {
		if !slices.Contains(topics, name) {
			j.other.deleteTopic(name)
		}
	}
	poll.NoError(j.t, func() error { return equal("the state of the link", j.other.status("dr").State, linkapi.Following) })
}

// reverse runs a switchover or a failback as the administrator of both clusters.
func (s secureSite) reverse(command string, source secureSite, more ...string) string {
	s.t.Helper()
	more = append(more, "--source-config", source.flags[1], "--reverse-config", s.flags[1])
	return s.link(reversing(command, "dr", source.site, more...)...)
}

func (j *journey) switchOver() {
	poll.NoError(j.t, func() error { // a worker counts as a member for a few seconds after its last request
		active, err := j.other.admin.ListGroups(j.other.ctx(), "Stable")
		return errors.Join(err, equal("the groups with members", active.Groups(), []string{}))
	})
	j.t.Log(j.other.reverse("switchover", j.active))
	j.moved(kinds.Switchover)
	j.linked = false
}

func (j *journey) withSwitchover(at int) {
	j.link()
	j.runTo(at)
	j.switchOver()
}

func (j *journey) withSwitchoverAndBack(at int) {
	j.withSwitchover(at)
	j.linked = true
	j.runTo(at + len(features))
	j.switchOver()
}

// withFailover loses a round, which the application then repeats. So all kinds must be exactly as they were last copied.
func (j *journey) withFailover(at int) {
	j.link()
	j.runTo(at)
	for n := range int64(3) { // each copy of this offset comes after a whole sync and a refresh
		j.active.commit("barrier", orders, n+1)
		poll.NoError(j.t, func() error { return j.other.hasCommitted("barrier", orders, n+1) })
	}
	j.other.link("pause", "dr")
	j.linked = false
	j.excused[kinds.Topics] = true // a failback ends with an error for topics that were never copied
	j.runTo(at + len(features))
	reported := j.other.link("failover", "dr", "--yes")
	j.moved(kinds.Failover)
	for _, f := range features {
		if !j.excused[f.kind] {
			contains(j.t, reported, f.kind.Name)
		}
	}
	j.next = at
	j.runTo(at + len(features))
}

func (j *journey) withFailback(at int) {
	j.withFailover(at)
	j.t.Log(j.active.reverse("failback", j.other, "--accept-loss")) // the lost round may have left members there
	j.awaitTopics()
	j.switchOver()
}

// succeed runs a command that must succeed, and returns its output.
func (s *site) succeed(args ...string) string {
	s.t.Helper()
	cmd := s.program(args...)
	cmd.Env = append(cmd.Env, "TROUPE_OPERATOR="+s.http, "TROUPE_REGISTRY=https://"+s.http)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("troupe %v: got %v, want success:\n%s", args, err, out)
	}
	return string(out)
}

func (j *journey) withImport(at int) {
	j.runTo(at)
	finish := []string{"import", "--from", j.active.kafka, "--from-config", j.active.flags[1], "--finish"}
	contains(j.t, j.other.troupe(finish...), "delayed records are pending in the source's staged", "exit status")
	reported := j.other.succeed(append(finish, "--accept-loss")...)
	contains(j.t, reported, "staged is without troupe.delay.target", "share group workers continues", "not copied: users ann")
	j.moved(kinds.Import)
}

func (j *journey) withRestore(at int) {
	j.runTo(at)
	var reported string
	for _, topic := range slices.DeleteFunc(j.active.topics(), func(name string) bool { return name == "_schemas" }) {
		dir := j.t.TempDir()
		reported += j.active.succeed("topic", "backup", topic, "--to", dir) + j.other.succeed("topic", "restore", dir, "--groups")
	}
	contains(j.t, reported, `share group "workers" continues`, "delay")
	// As the table of kinds says, a group that has read no topic is in no topic's backup, so the operator sets its configs.
	j.other.configureGroup("never-used", j.active.groupConfigs("never-used"))
	j.moved(kinds.Backup)
}
