package sdk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// creation is a change, and a use that fails without it.
type creation struct {
	name string
	// given are commands that come earlier, and that all nodes know. In them and in command, NAME stands for a new name, and NUMBER
	// for a new number.
	given []string
	// call and command each make the change. There is no call for what the SDK can't do.
	call    func(u user) error
	command string
	use     func(u user) error
	// lateBy names the way of making the change after which the use may fail for a moment, as in Kafka.
	lateBy string
}

var creations = []creation{
	{name: "a topic is looked up", call: createTopic, command: "topic create NAME", use: func(u user) error {
		_, err := u.Admin().Topic(u.ctx(), u.name)
		return err
	}},
	{name: "a topic is described", call: createTopic, command: "topic create NAME", use: describeTopic},
	{name: "a topic is listed", call: createTopic, command: "topic create NAME", use: func(u user) error {
		all, err := u.Admin().Topics(u.ctx())
		if err == nil && !slices.ContainsFunc(all, func(t client.TopicInfo) bool { return t.Name == u.name }) {
			err = errors.New("the list lacks the topic")
		}
		return err
	}},
	{name: "a topic is published to", call: createTopic, command: "topic create NAME", use: publishOne},
	{name: "a topic is read", call: createTopic, command: "topic create NAME", use: readToEnd},
	{name: "a topic has offsets", call: createTopic, command: "topic create NAME", use: hasOffsets(1)},
	{name: "a topic is trimmed", call: createTopic, command: "topic create NAME", use: func(u user) error {
		return client.DeleteMessages(u.ctx(), u.Client, map[client.TopicPartition]int64{{Topic: u.name}: 0})
	}},
	{name: "a topic gets a group's offsets", call: createTopic, command: "topic create NAME", use: func(u user) error {
		return client.SetGroupOffsets(u.ctx(), u.Client, u.name, map[client.TopicPartition]int64{{Topic: u.name}: 0})
	}},
	{name: "a partition has offsets", given: []string{"topic create NAME"}, call: addPartition, command: "topic alter NAME -p 2",
		use: hasOffsets(2)},
	{name: "a partition is published to", given: []string{"topic create NAME"}, call: addPartition, command: "topic alter NAME -p 2",
		use: func(u user) error { return u.publishTo(1, client.Message{}) }},
	{name: "a queue gets a worker", call: createQueue, command: "queue create NAME -p 3", use: runJob},
	{name: "a queue takes delayed jobs", call: createQueue, command: "queue create NAME -p 3", use: publishDelayed},
	{name: "a queue on an old topic takes delayed jobs", given: []string{"topic create NAME -p 3"}, call: createQueue,
		command: "queue create NAME", use: publishDelayed},
	{name: "a queue has its dead-letter topic", call: createQueue, command: "queue create NAME -p 3", use: func(u user) error {
		u.name = "dlq." + u.name
		return readToEnd(u)
	}},
	{name: "a staging topic takes delayed messages", given: []string{"topic create NAME -p 3 --set troupe.delay.source=NAME.delayed"},
		call: func(u user) error {
			return u.Admin().CreateTopic(u.ctx(), u.name+".delayed",
				client.TopicConfig{Partitions: 3, Configs: map[string]string{"troupe.delay.target": u.name}})
		}, command: "topic create NAME.delayed -p 3 --set troupe.delay.target=NAME", use: publishDelayed},
	{name: "a config enables delays",
		given: []string{"topic create NAME -p 3", "topic create NAME.delayed -p 3 --set troupe.delay.target=NAME"},
		call:  setConfig("troupe.delay.source", "NAME.delayed"), command: "topic alter NAME --set troupe.delay.source=NAME.delayed",
		lateBy: "nats", use: publishDelayed},
	{name: "a config enables conditions", given: []string{"topic create NAME -p 3"}, call: setConfig("conditional.writes", "partition"),
		command: "topic alter NAME --set conditional.writes=partition", lateBy: "nats", use: func(u user) error {
			return inEachPartition(func(p int32) error {
				_, err := client.PublishIf(u.ctx(), u.Client, client.EndOffsetIs(0).In(p), client.Message{Topic: u.name})
				if errors.Is(err, client.ErrConflict) { // a repeat
					return nil
				}
				return err
			})
		}},
	{name: "a group's config is shown", command: "group alter NAME --set share.delivery.count.limit=7",
		call: func(u user) error {
			return u.Client.Admin().SetGroupConfigs(u.ctx(), u.name, map[string]string{"share.delivery.count.limit": "7"})
		}, lateBy: "nats", use: func(u user) error { return u.shows("group configs NAME", " 7") }},
	{name: "a cluster's config is shown", command: "cluster config --set log.roll.ms=987654NUMBER", use: func(u user) error {
		return u.shows("topic describe known --configs", "987654"+u.number())
	}},
	{name: "a fork is described", given: []string{"topic create NAME.source"}, command: "topic fork NAME.source NAME", use: describeTopic},
	{name: "a restored topic is described", given: []string{"topic backup known --to DIR/NAME"},
		command: "topic restore DIR/NAME --as NAME", use: describeTopic},
	{name: "a schema is found", command: "schema register NAME-value DIR/text.avsc", use: func(u user) error {
		return u.run(u.slow, "schema get NAME-value")
	}},
	{name: "a user logs in", command: "user add NAME", use: logIn},
	{name: "a password is accepted", given: []string{"user add NAME --new-password-file DIR/other"}, command: "user password NAME",
		lateBy: "command", use: logIn},
	{name: "a token logs in", command: "token create --out DIR/NAME", use: func(u user) error {
		return u.run(u.slow, "topic describe known --client-config DIR/NAME")
	}},
	{name: "an ACL allows", given: []string{"user add NAME", "topic create NAME"}, command: "acl add NAME describe --topic NAME",
		use: describeAsNewUser},
	{name: "a quota is listed", command: "quota set user:NAME producer_byte_rate=1MiB", use: func(u user) error {
		return u.shows("quota list", u.name)
	}},
	{name: "a script's topic is described", command: "kafka-topics --create --topic NAME", use: describeTopic},
	{name: "a script's partition has offsets", given: []string{"topic create NAME"},
		command: "kafka-topics --alter --topic NAME --partitions 2", use: hasOffsets(2)},
	{name: "a script's config enables delays",
		given:   []string{"topic create NAME -p 3", "topic create NAME.delayed -p 3 --set troupe.delay.target=NAME"},
		command: "kafka-configs --alter --topic NAME --add-config troupe.delay.source=NAME.delayed", use: publishDelayed},
	{name: "a script's user logs in", command: "kafka-configs --alter --user NAME --add-config SCRAM-SHA-512=[password=" + password + "]",
		use: logIn},
	{name: "a script's quota is listed", command: "kafka-configs --alter --user NAME --add-config producer_byte_rate=1000000",
		use: func(u user) error { return u.shows("quota list", u.name) }},
	{name: "a script's ACL allows", given: []string{"user add NAME", "topic create NAME"},
		command: "kafka-acls --add --allow-principal User:NAME --operation Describe --topic NAME", use: describeAsNewUser},
}

// A node acknowledges a change before the others know it. Here one node hears everything late, so the use comes before the change does.
func TestWhatWasCreatedCanBeUsedAtOnce(t *testing.T) {
	long.Test(t)
	t.Parallel()
	l, number := startLagging(t), new(atomic.Int64)
	for _, way := range []struct{ name, url string }{
		{"kafka", "kafka://" + l.fast.Kafka}, {"nats", "nats://" + l.fast.NATS}, {"nats at the slow node", "nats://" + l.slow.NATS},
		{"command", "nats://" + l.slow.NATS}, // a NATS client asks only its own node
	} {
		for _, c := range creations {
			change := c.call
			if way.name == "command" {
				change = func(u user) error { return u.run(l.fast, c.command) }
			}
			if change == nil {
				continue
			}
			t.Run(way.name+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				for attempt := 1; ; attempt++ {
					waited, err := c.try(l.user(t, way.url, fmt.Sprint("new", number.Add(1))), change, c.lateBy == way.name)
					if err == nil {
						return
					}
					if waited < propagation.Limit || attempt == 3 { // otherwise a stall may have outlasted the wait for the other nodes
						t.Fatal(err)
					}
				}
			})
		}
	}
}

// try returns how long the change took, and the error of its use.
func (c creation) try(u user, change func(user) error, late bool) (waited time.Duration, err error) {
	for _, command := range c.given {
		u.must(u.run(u.slow, command))
	}
	if c.use(u) == nil { // this also fills the caches
		u.Fatal("before the change: got no error, want one")
	}
	began := time.Now()
	u.must(change(u))
	waited = time.Since(began)
	if late {
		poll.NoError(u.T, func() error { return c.use(u) })
		return waited, nil
	}
	for i := 0; i < 3 && err == nil; i++ { // Kafka's clients ask one node after the other
		err = c.use(u)
	}
	return waited, err
}

// CreateQueue changes nothing, and so waits for no node, if it finds the topics that another instance has just created.
func TestWorkerFindsTheNewTopicOfAnotherInstance(t *testing.T) {
	long.Test(t)
	t.Parallel()
	l := startLagging(t)
	u, other := l.user(t, "kafka://"+l.fast.Kafka, "new"), l.user(t, "nats://"+l.fast.NATS, "new")
	u.must(u.Client.Admin().SetGroupConfigs(u.ctx(), u.name, map[string]string{"share.auto.offset.reset": "earliest"}))
	u.must(createTopic(other))
	ctx, stop := context.WithCancel(u.ctx())
	defer stop()
	ended := make(chan error)
	const workers = 6 // their lookups go to all nodes
	for range workers {
		go func() {
			ended <- client.RunWorker(ctx, u.Client, u.name, []string{u.name},
				func(context.Context, client.Job) error { stop(); return nil })
		}()
	}
	u.must(publishOne(other))
	for range workers {
		if err := <-ended; err != nil {
			t.Errorf("got %v, want a worker that runs", err)
		}
	}
}

// The cluster of the table creates no topics by itself, as a use that comes too early would do that.
func TestTopicThatProduceHasCreatedCanBeReadAtOnce(t *testing.T) {
	long.Test(t)
	t.Parallel()
	l := startLagging(t, cluster.Set("auto.create.topics.enable", "true"))
	for i := range 3 { // its leader is not the slow node each time
		u := l.user(t, "nats://"+l.slow.NATS, fmt.Sprint("new", i))
		u.must(u.run(l.fast, "produce NAME DIR/other"))
		u.must(readToEnd(u))
	}
}

// The wait for the other nodes is a courtesy. Neither a change nor the error for a missing topic depends on it.
func TestFrozenNodeFailsNoChange(t *testing.T) {
	long.Test(t)
	t.Parallel()
	l := startLagging(t)
	u := l.user(t, "kafka://"+l.fast.Kafka, "new")
	l.slow.Pause()
	defer l.slow.Resume()
	poll.NoError(t, func() error { return createQueue(u) }) // a request may go to the frozen node, and time out
	u.name = "missing"
	u.failsWith("a worker without its topic", client.RunWorker(u.ctx(), u.Client, u.name, []string{u.name},
		func(context.Context, client.Job) error { return nil }), client.ErrUnknownTopic)
}

const password = "a-long-password"

// lagging is a cluster in which one node gets everything late. The fast one has the controller.
type lagging struct {
	*cluster.Cluster
	fast, slow  *cluster.Node
	troupe, dir string
}

func startLagging(t *testing.T, more ...cluster.Option) *lagging {
	opts := []cluster.Option{cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Users(map[string]string{"admin": password}), cluster.SuperUsers("admin"), cluster.Set("auto.create.topics.enable", "false"),
		cluster.Set("offsets.topic.num.partitions", "3"), cluster.Set("transaction.state.log.num.partitions", "3")}
	l := &lagging{troupe: program.Troupe(t), dir: t.TempDir(), Cluster: cluster.Start(t, append(opts, more...)...)}
	u := l.user(t, "kafka://"+l.Node(1).Kafka, "")
	for name, text := range map[string]string{
		"text.avsc": `"string"`, "other": "another password",
		"admin.properties": "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=" + password +
			"\nssl.ca.location=" + l.AuthorityFile(),
	} {
		u.must(os.WriteFile(filepath.Join(l.dir, name), []byte(text), 0o600))
	}
	u.must(u.run(l.Node(1), "topic create known"))
	controller := msg.NoNode
	poll.Until(t, "there is a controller", func() bool {
		info, err := l.user(t, "nats://"+l.Node(1).NATS, "").Admin().Cluster(u.ctx())
		controller = info.Controller
		return err == nil && controller != msg.NoNode
	})
	l.fast, l.slow = l.Node(controller), l.Node(controller%3+1)
	for _, n := range l.All() {
		l.Delay(n.ID, l.slow.ID, 200*time.Millisecond, 0)
	}
	return l
}

// user is an administrator with a client, and with the name of what is created.
type user struct {
	*world
	*lagging
	client.Client
	url, name string
}

func (l *lagging) user(t *testing.T, url, name string) user {
	w := &world{T: t, dial: dialer(url)}
	return user{w, l, w.connect(client.WithTLS(l.TLSConfig()), client.WithPassword("admin", password), client.WithMechanism("PLAIN")), url,
		name}
}

// asNewUser logs in as the user with the new name.
func (u user) asNewUser(use func(user) error) (err error) {
	if u.Client, err = client.Connect(u.ctx(), u.url, client.WithTLS(u.TLSConfig()), client.WithPassword(u.name, password)); err != nil {
		return err
	}
	defer u.Close()
	return use(u)
}

func logIn(u user) error             { return u.asNewUser(func(user) error { return nil }) }
func describeAsNewUser(u user) error { return u.asNewUser(describeTopic) }

func (u user) number() string { return strings.TrimPrefix(u.name, "new") }

func (u user) run(at *cluster.Node, command string) error { return u.printsAt(at, command, "") }

func (u user) shows(command, want string) error { return u.printsAt(u.slow, command, want) }

func (u user) printsAt(at *cluster.Node, command, want string) error {
	words := strings.Fields(strings.NewReplacer("NAME", u.name, "NUMBER", u.number(), "DIR", u.dir).Replace(command))
	cmd := exec.CommandContext(u.ctx(), u.troupe, words...)
	cmd.Env = []string{"TROUPE_BOOTSTRAP=" + at.Kafka, "TROUPE_OPERATOR=" + at.HTTP, "TROUPE_REGISTRY=https://" + at.HTTP,
		"TROUPE_TLS_CA=" + u.AuthorityFile(), "TROUPE_NEW_PASSWORD=" + password}
	if strings.HasPrefix(command, "kafka-") { // the binary is a script under that name
		cmd.Args = append(cmd.Args[1:], "--bootstrap-server", at.Kafka, "--command-config", filepath.Join(u.dir, "admin.properties"))
	} else if !strings.Contains(command, "--client-config") {
		cmd.Env = append(cmd.Env, "TROUPE_USER=admin", "TROUPE_PASSWORD="+password)
	}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		return fmt.Errorf("troupe %s: got %v and %q, want success and %q", command, err, out, want)
	}
	return nil
}

func (u user) publishTo(partition int32, m client.Message) error {
	p := u.Publisher(client.PartitionBy(client.ByPartition))
	m.Topic, m.Partition = u.name, partition
	_, err := p.Publish(u.ctx(), m)
	return errors.Join(err, p.Close(u.ctx()))
}

func createTopic(u user) error {
	return u.Admin().CreateTopic(u.ctx(), u.name, client.TopicConfig{Partitions: 1})
}

func addPartition(u user) error { return u.Admin().AddPartitions(u.ctx(), u.name, 2) }

func createQueue(u user) error {
	return client.CreateQueue(u.ctx(), u.Client, u.name, client.QueueConfig{Topic: client.TopicConfig{Partitions: 3}})
}

func setConfig(name, value string) func(user) error {
	return func(u user) error {
		return u.Admin().SetTopicConfigs(u.ctx(), u.name, map[string]string{name: strings.ReplaceAll(value, "NAME", u.name)})
	}
}

func describeTopic(u user) error {
	_, err := clientinternal.DescribeTopic(u.ctx(), u.Client, u.name)
	return err
}

func publishOne(u user) error { return u.publishTo(0, client.Message{}) }

// inEachPartition uses three partitions at the same time, as the slow node leads only one.
func inEachPartition(use func(partition int32) error) error {
	var uses sync.WaitGroup
	failures := make([]error, 3)
	for p := range failures {
		uses.Go(func() { failures[p] = use(int32(p)) })
	}
	uses.Wait()
	return errors.Join(failures...)
}

func publishDelayed(u user) error {
	return inEachPartition(func(p int32) error { return u.publishTo(p, client.Message{Delay: time.Hour}) })
}

func readToEnd(u user) error {
	for _, err := range u.Consumer(u.name, client.UntilEnd()).Messages(u.ctx()) {
		if err != nil {
			return err
		}
	}
	return nil
}

func hasOffsets(partitions int) func(user) error {
	return func(u user) error {
		ends, err := u.Admin().Offsets(u.ctx(), u.name, client.Latest())
		if err == nil && len(ends) != partitions {
			err = fmt.Errorf("got the offsets %v, want %d partitions", ends, partitions)
		}
		return err
	}
}

// runJob starts a worker first, and then gives it a job.
func runJob(u user) error {
	ctx, stop := context.WithCancel(u.ctx())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- client.RunWorker(ctx, u.Client, u.name, []string{u.name}, func(context.Context, client.Job) error { stop(); return nil })
	}()
	published := publishOne(u)
	if err := errors.Join(published, <-ended); err != nil || errors.Is(ctx.Err(), context.Canceled) {
		return err
	}
	return errors.New("the worker got no job")
}
