package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/tcpproxy"
)

// A role begins the name of a target, and says what the user of the trials can do with it.
type role string

const (
	firstRole     role = "first"
	secondRole    role = "second"
	bystanderRole role = "bystander"
	readerRole    role = "reader"  // the group G
	deniedRole    role = "denied"  // it can only be described
	hiddenRole    role = "hidden"  // it can't even be described
	absentRole    role = "absent"  // it does not exist
	offlineRole   role = "offline" // its partition and its coordinator are on the last node
)

// targetName matches the names of all targets. The number is that of their world.
var targetName = regexp.MustCompile(`([a-z]+)\.(\d{4})[a-z]`)

// trialCluster has three nodes, of which the last can be frozen or stopped. Each attempt that may change something has targets of its own,
// so that many run between two looks at the state.
type trialCluster struct {
	aclShell
	nodes   []*node.Node
	proxy   *tcpproxy.Proxy // in front of the last node
	client  *kgo.Client
	tokens  string // a directory with a file for each user
	worlds  []*world
	barrier int
}

// world has the targets of some attempts.
type world struct {
	trial trial
	fault role     // of B
	names []string // A, B, and a bystander
	group string
	dir   string
	token string // the id of the last delegation token
}

// attempt is a run of a command.
type attempt struct {
	world         *world
	command, line string
	code          int
	out, err      string
	changes       map[string]string // the facts of its world that have changed, with their new values
}

func startTrialCluster(t *testing.T) *trialCluster {
	behind := ports.Free(t, 1)[0]
	c := &trialCluster{proxy: tcpproxy.Start(t, behind), tokens: t.TempDir()}
	c.aclShell, c.nodes = startACLClusterWith(t, func(o *node.Options) {
		o.Static["offsets.topic.num.partitions"], o.Static["offsets.topic.replication.factor"] = "3", "1"
		if o.ID == 3 {
			o.Kafka[0].Bind, o.Kafka[0].Advertise = behind, c.proxy.Address()
		}
	})
	for _, user := range []string{"admin", "tester"} {
		c.must(os.WriteFile(filepath.Join(c.tokens, user), []byte(unsignedTokenOf(user)), 0o600))
	}
	const kinds = " --topic NAME --group NAME --transactional-id NAME"
	for _, line := range []string{
		"cluster balance --pause",
		"acl add tester all --cluster --delegation-token * --token-owner *" + strings.ReplaceAll(kinds, "NAME", "*"),
		"acl add tester all --deny --prefix" + strings.ReplaceAll(kinds, "NAME", string(hiddenRole)),
		"acl add tester read,write,create,delete,alter,alter-configs --deny --prefix --force" +
			strings.ReplaceAll(kinds, "NAME", string(deniedRole)),
	} {
		c.want("admin", line, "-exit")
	}
	c.client = c.connect()
	t.Cleanup(c.client.Close)
	return c
}

func (c *trialCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *trialCluster) connect() *kgo.Client {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.nodes[0].KafkaAddr()), kgo.RetryTimeout(hangAfter),
		kgo.SASL(oauth.Auth{Token: unsignedTokenOf("admin")}.AsMechanism()))
	c.must(err)
	return cl
}

func (c *trialCluster) newWorld(trial trial, fault role) *world {
	w := &world{trial: trial, fault: fault, dir: c.TempDir(), group: c.chooseName(readerRole)}
	w.names = []string{c.chooseName(firstRole), c.chooseName(fault), c.chooseName(bystanderRole)}
	c.worlds = append(c.worlds, w)
	return w
}

// chooseName returns a name in the next world. As that of a group, it is coordinated by the last node only if it is to be offline.
func (c *trialCluster) chooseName(r role) (name string) {
	for letter := 'a'; letter <= 'z'; letter++ {
		name = fmt.Sprintf("%s.%04d%c", r, len(c.worlds), letter)
		var found kadm.FindCoordinatorResponse
		poll.NoError(c, func() error {
			found = kadm.NewClient(c.client).FindGroupCoordinators(c.Context(), name)[name]
			return found.Err
		})
		if (found.NodeID == 3) == (r == offlineRole) {
			return name
		}
	}
	c.Fatalf("got no suitable coordinator for the role %s, want one on each node", r)
	return ""
}

func (w *world) isAbsent(name string) bool { return strings.HasPrefix(name, string(absentRole)) }

func (w *world) existing() []string { return slices.DeleteFunc(slices.Clone(w.names), w.isAbsent) }

var trialWord = regexp.MustCompile(`\b(A|B|G|DIR|TOKEN)\b`)

func (w *world) fill(line string) string {
	return trialWord.ReplaceAllStringFunc(line, func(word string) string {
		return map[string]string{"A": w.names[0], "B": w.names[1], "G": w.group, "DIR": w.dir, "TOKEN": w.token}[word]
	})
}

func (w *world) attempt(command, line string) *attempt {
	return &attempt{world: w, command: command, line: line}
}

// inParallel calls do for each item, for some at a time.
func inParallel[T any](items []T, most int, do func(T)) {
	var running sync.WaitGroup
	slots := make(chan struct{}, most)
	for _, item := range items {
		slots <- struct{}{}
		running.Go(func() { do(item); <-slots })
	}
	running.Wait()
}

// build creates the targets of all worlds.
func (c *trialCluster) build() {
	var names []string
	var records []*kgo.Record
	for _, w := range c.worlds {
		for _, name := range w.existing() {
			names = append(names, name)
			for i := range 4 {
				records = append(records, &kgo.Record{Topic: name, Value: fmt.Append(nil, name, i)})
			}
		}
	}
	for part := range slices.Chunk(names, 100) {
		c.createTopics(part...)
	}
	c.awaitNodes()
	c.must(c.client.ProduceSync(c.Context(), records...).FirstErr())
	inParallel(c.worlds, 4, c.furnish)
	for _, w := range c.worlds {
		for _, name := range w.existing() {
			if w.trial.inTransaction {
				c.beginTransaction(name, name)
			}
		}
	}
}

func (c *trialCluster) createTopics(names ...string) {
	q := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range names {
		on := []int32{1}
		if strings.HasPrefix(name, string(offlineRole)) {
			on[0] = 3
		}
		q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: on}}})
	}
	poll.NoError(c, func() error { // the controller may have been stopped
		r, err := q.RequestWith(c.Context(), c.client)
		for i := 0; err == nil && i < len(r.Topics); i++ {
			if code := r.Topics[i].ErrorCode; code != kerr.TopicAlreadyExists.Code {
				err = kerr.ErrorForCode(code)
			}
		}
		return err
	})
}

var createdToken = regexp.MustCompile(`created token (\S+),`)

// furnish adds the groups, the files, and what the trial needs.
func (c *trialCluster) furnish(w *world) {
	files := map[string]string{"string.avsc": `"string"`}
	for _, name := range w.existing() {
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, 1, -1)
		for _, group := range []string{name, w.group} {
			if err := kadm.NewClient(c.client).CommitAllOffsets(c.Context(), group, offsets); err != nil {
				c.Error(err)
			}
		}
		files["2.csv"] += name + ",0,2\n"
		files["3.csv"] += name + ",0,3\n"
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
			c.Error(err)
		}
	}
	for _, line := range w.trial.before {
		for _, name := range w.existing() {
			code, out, err := c.execute("admin", w.fill(strings.ReplaceAll(line, "EACH", name))+" --timeout 1m", name)
			if code != cli.ExitDone {
				c.Errorf("%s for %s: got %s, want success", line, name, err)
			}
			if match := createdToken.FindStringSubmatch(out); match != nil {
				w.token = match[1]
			}
		}
	}
}

func (c *trialCluster) execute(user, line, in string) (code int, out, err string) {
	ctx, cancel := context.WithTimeout(c.Context(), hangAfter)
	defer cancel()
	env := maps.Clone(c.env)
	env["TROUPE_TOKEN_FILE"], env[cli.RegistryVariable] = filepath.Join(c.tokens, user), "http://"+c.nodes[0].HTTPAddr()
	var stdout, stderr logtest.Buffer
	s := cli.Shell{In: strings.NewReader(in + "\n"), Out: &stdout, Err: &stderr, Lookup: func(name string) (string, bool) {
		return env[name], env[name] != ""
	}}
	code = run(ctx, s, strings.Fields(line))
	return code, stdout.String(), stderr.String()
}

// awaitNodes returns when all running nodes know every earlier change.
func (c *trialCluster) awaitNodes() {
	c.barrier++
	name := fmt.Sprint("barrier", c.barrier)
	c.createTopics(name)
	for i := range c.nodes {
		poll.NoError(c, func() error {
			q := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
			r, err := q.RequestWith(c.Context(), c.client.Broker(i+1))
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(r.Topics[0].ErrorCode)
		})
	}
}

func (c *trialCluster) whileFrozen(do func()) {
	c.proxy.Dead.Store(true)
	do()
	c.proxy.Dead.Store(false)
	c.proxy.Reset()
}

func (c *trialCluster) stopLastNode() {
	c.must(c.nodes[2].Stop(c.Context()))
	c.must(c.proxy.Listener.Close())
	c.nodes = c.nodes[:2]
	poll.Until(c, "the last node has left the metadata", func() bool {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(c.Context(), c.client)
		return err == nil && len(m.Brokers) == 2
	})
}

func (c *trialCluster) isOffline(name string) bool {
	return len(c.nodes) < 3 && strings.HasPrefix(name, string(offlineRole))
}

// runEach runs attempts without a look at the state.
func (c *trialCluster) runEach(attempts []*attempt, timeout string) {
	inParallel(attempts, 16, func(a *attempt) {
		user := map[bool]string{false: "tester", true: "admin"}[a.world.trial.asAdmin]
		a.code, a.out, a.err = c.execute(user, a.command+" --timeout "+timeout+" "+a.world.fill(a.line), "a record")
	})
}

// runAll runs attempts, and notes what has changed in their worlds.
func (c *trialCluster) runAll(attempts []*attempt, timeout string) {
	worlds := map[*world]bool{}
	for _, a := range attempts {
		worlds[a.world] = true
	}
	before := c.readState(worlds)
	c.runEach(attempts, timeout)
	after := c.readState(worlds)
	for key := range before {
		after[key] = cmp.Or(after[key], "gone")
	}
	maps.DeleteFunc(after, func(key, value string) bool { return before[key] == value })
	for _, a := range attempts {
		a.changes = maps.Clone(after)
		maps.DeleteFunc(a.changes, func(key, _ string) bool { return !slices.Contains(a.world.names, targetOf(key)) })
	}
}

// targetOf returns the last name in the key of a fact.
func targetOf(key string) string {
	names := append([]string{""}, targetName.FindAllString(key, -1)...)
	return names[len(names)-1]
}

// readState returns facts about the targets of some worlds. What is offline is left out.
func (c *trialCluster) readState(worlds map[*world]bool) map[string]string {
	c.awaitNodes()
	facts, names := map[string]string{}, map[string]bool{}
	var groups []string
	for w := range worlds {
		groups = append(append(groups, w.group), w.names...)
		for _, name := range w.names {
			names[name] = true
			if w.trial.shows != "" {
				_, facts["shown "+name], _ = c.execute("admin", strings.ReplaceAll(w.trial.shows, "EACH", name)+" --timeout 1m", "")
			}
		}
	}
	admin := kadm.NewClient(c.connect()) // without cached metadata
	defer admin.Close()
	poll.NoError(c, func() error { return c.readTopics(admin, names, facts) })
	groups = slices.DeleteFunc(groups, c.isOffline)
	for group, r := range admin.FetchManyOffsets(c.Context(), groups...) {
		c.must(r.Err)
		r.Fetched.Each(func(o kadm.OffsetResponse) { facts["offsets "+group+" "+o.Topic] = fmt.Sprint(o.At) })
	}
	if len(c.nodes) < 3 { // no trial changes the rest then
		return facts
	}
	for _, list := range []string{"acl list", "quota list", "user list", "bounds list", "schema list", "txn list"} {
		code, out, err := c.execute("admin", list+" --timeout 1m", "")
		if code != cli.ExitDone {
			c.Fatalf("%s: got %s, want success", list, err)
		}
		for line := range strings.Lines(out) {
			facts[list+" "+targetOf(line)] += fmt.Sprint(strings.Fields(line))
		}
	}
	return facts
}

func (c *trialCluster) readTopics(admin *kadm.Client, names map[string]bool, facts map[string]string) error {
	topics, err := admin.ListTopics(c.Context())
	if err != nil {
		return err
	}
	maps.DeleteFunc(topics, func(name string, _ kadm.TopicDetail) bool { return !names[targetOf(name)] })
	configs, err := admin.DescribeTopicConfigs(c.Context(), topics.Names()...)
	for _, r := range configs {
		facts["topic "+r.Name] = fmt.Sprint(len(topics[r.Name].Partitions), topics[r.Name].Partitions[0].Replicas, configflag.Values(r))
	}
	online := slices.DeleteFunc(topics.Names(), c.isOffline)
	starts, errStarts := admin.ListStartOffsets(c.Context(), online...)
	ends, errEnds := admin.ListEndOffsets(c.Context(), online...)
	for _, name := range online {
		facts["records "+name] = fmt.Sprint(starts[name][0].Offset, ends[name][0].Offset)
	}
	return cmp.Or(err, errStarts, errEnds, starts.Error(), ends.Error())
}

// named returns the targets that the command must change or show.
func (a *attempt) named() []string {
	if a.world.trial.lists {
		return a.world.names[:2]
	}
	return slices.DeleteFunc(slices.Clone(a.world.names), func(name string) bool { return !strings.Contains(a.world.fill(a.line), name) })
}

func (a *attempt) hasChanged(target string) bool {
	return slices.ContainsFunc(cli.SortedKeys(a.changes), func(key string) bool { return targetOf(key) == target })
}

// outcome is equal for attempts that have done the same in different worlds.
func (a *attempt) outcome() string {
	return targetName.ReplaceAllString(fmt.Sprint(a.code, a.changes, a.out), "$1")
}

func (a *attempt) fail(t *testing.T, want string) {
	t.Helper()
	t.Errorf("troupe %s %s, with B %s: want %s; got exit code %d, changes of %q, and\n%.600s%.600s", a.command, a.line, a.world.fault, want,
		a.code, cli.SortedKeys(a.changes), a.out, a.err)
}
