package streams_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// withSchemaID writes its id before a key, and reads those with any id, as the Serdes of a schema registry do.
func withSchemaID(id string) serde.Serde[string] {
	return serde.Funcs(func(_ context.Context, _ serde.Field, key string) ([]byte, error) { return []byte(id + key), nil },
		func(_ context.Context, _ serde.Field, data []byte) (string, error) { return string(data[1:]), nil })
}

func (w world) create(topic string, partitions int32) {
	w.must(w.Admin().CreateTopic(w.Context(), topic, client.TopicConfig{Partitions: partitions}))
}

func (w world) recreate(topic string) {
	w.must(w.Admin().DeleteTopic(w.Context(), topic))
	w.create(topic, 4)
}

// deployment is a version of an application that counts five words, and keeps them in each kind of state.
type deployment struct {
	world
	keys, values serde.Serde[string]
	rekey        string
	windows      streams.Windows
	more         func(textStream)
	storage      streams.Storage
	opts         []streams.Option
	rounds       int64
	// untimed leaves out the steps that need watermarks.
	untimed bool
}

func (d *deployment) topology() *streams.Topology {
	return topologyOf("app", func(in textStream) {
		words := streams.Rekey(in, d.rekey, d.keys, func(_, word string) string { return word })
		streams.Count(words, "n").To(countsTopic)
		if d.untimed {
			return
		}
		digest(words.WithValues(d.values), "w", d.windows)
		streams.CountWindows(words, "s", streams.Sessions(1e4*time.Hour).Grace(0))
		streams.JoinStreams(words, words, "j", streams.Within(0, time.Hour), joinTexts)
		streams.Process(words, "p", echo)
		d.more(words)
	})
}

func (d *deployment) publishRound() {
	for n := range 5 {
		d.publishAt("lines", fmt.Sprint(d.rounds, n), fmt.Sprint("word", n), d.rounds*10+int64(n))
	}
	d.rounds++
}

func (d *deployment) runRound() error {
	d.publishRound()
	_, stop := d.start(d.topology(), append(d.opts, streams.WithStorage(d.storage))...)
	time.Sleep(idleWait)
	return stop()
}

// holdBack stops with processed records behind unprocessed ones in the repartition topic.
func (d *deployment) holdBack() {
	patient := streams.Watermarks(time.Hour)
	p := d.Publisher(client.PartitionBy(client.ByPartition))
	for partition := range int32(4) {
		for n := range 5 {
			_, err := p.Publish(d.Context(), client.Message{Topic: "lines", Partition: partition, Value: fmt.Append(nil, "word", n),
				Time: time.UnixMilli(100 - int64(partition))})
			d.must(err)
		}
		d.rounds++
		d.run(d.topology(), patient)
	}
	d.wantRecords("counts", 10)
}

// expire does what retention does to all records of a topic.
func (d *deployment) expire(topic string) {
	ends, err := d.Admin().Offsets(d.Context(), topic, client.Latest())
	d.must(err)
	for partition, end := range ends {
		d.expireBefore(client.TopicPartition{Topic: topic, Partition: partition}, end)
	}
}

// expireBefore deletes the first records of a partition. A compacted topic has retention meanwhile, since it would reject that.
func (d *deployment) expireBefore(tp client.TopicPartition, offset int64) {
	topic, err := clientinternal.DescribeTopic(d.Context(), d.Client, tp.Topic)
	d.must(err)
	if topic.Configs["cleanup.policy"] == "compact" {
		setPolicy := func(policy string) {
			d.must(d.Admin().SetTopicConfigs(d.Context(), tp.Topic, map[string]string{"cleanup.policy": policy}))
		}
		setPolicy("compact,delete")
		defer setPolicy("compact")
	}
	d.must(client.DeleteMessages(d.Context(), d.Client, map[client.TopicPartition]int64{tp: offset}))
}

// commitAsEarlierRelease leaves only the fields that release 0.3.0 writes in the metadata of offsets.
func (d *deployment) commitAsEarlierRelease() {
	topics := []string{"lines", "app-moved-repartition"}
	tool, err := clientinternal.Join(d.Context(), d.Client, "app", topics)
	d.must(err)
	time.Sleep(time.Second)
	for n := range int32(8) {
		tp := client.TopicPartition{Topic: topics[n/4], Partition: n % 4}
		offsets, err := tool.Committed(d.Context(), tp)
		d.must(err)
		offsets[tp] = clientinternal.Offset{Offset: offsets[tp].Offset, Metadata: laterFields.ReplaceAllString(offsets[tp].Metadata, "")}
		d.must(tool.Commit(d.Context(), offsets))
	}
	d.must(tool.Leave())
}

var laterFields = regexp.MustCompile(` (\w+:|[/~@])\w*`)

func (d *deployment) grow(topic string) { d.must(d.Admin().AddPartitions(d.Context(), topic, 6)) }

const otherKeys = "use the former Serde and schema for its keys"

// changesWhileStopped continue with exact counts, unless they name an error, a warning, or that they lose input. That a cluster keeps the
// offsets of a stopped application, and forgets its transactional ids, is in test/streams.
var changesWhileStopped = map[string]struct {
	change       func(*deployment)
	fails, warns string
	loses        bool
}{
	"a year passes":             {change: func(*deployment) { time.Sleep(365 * 24 * time.Hour) }},
	"an upgrade":                {change: (*deployment).commitAsEarlierRelease},
	"key schema":                {change: func(d *deployment) { d.keys = withSchemaID("2") }, fails: otherKeys},
	"key schema and an upgrade": {change: func(d *deployment) { d.commitAsEarlierRelease(); d.keys = withSchemaID("2") }, fails: otherKeys},
	"key Serde":                 {change: func(d *deployment) { d.keys = serde.JSON[string]() }, fails: otherKeys},
	"key Serde that reads all":  {change: func(d *deployment) { d.keys = serde.String() }, fails: otherKeys},
	"key schema, and back": {change: func(d *deployment) {
		d.must(d.runRound())
		d.keys = withSchemaID("2")
		delaysRestoring := d.beginWith(client.Message{Topic: "app-n-changelog", Key: []byte("k")})
		for n := range 20 {
			delaysRestoring.PublishAsync(d.Context(), client.Message{Topic: "app-n-changelog", Key: fmt.Append(nil, "k", n)})
		}
		wantErrorWith(d.T, d.runRound(), otherKeys)
		d.must(delaysRestoring.Abort(d.Context()))
		d.keys = withSchemaID("1")
	}},
	"value schema": {change: func(d *deployment) { d.values = withSchemaID("2") }},
	"value Serde":  {change: func(d *deployment) { d.values = serde.JSON[string]() }, fails: "if its type has changed"},

	"partitions of the input":        {change: func(d *deployment) { d.grow("lines") }},
	"partitions of a changelog":      {change: func(d *deployment) { d.grow("app-n-changelog") }, fails: "keys have moved"},
	"partitions of a repartitioning": {change: func(d *deployment) { d.grow("app-moved-repartition") }, fails: "keys have moved"},
	"partitions of the output":       {change: func(d *deployment) { d.grow("counts") }},
	"new input":                      {change: func(d *deployment) { d.recreate("lines") }},
	"new changelog":                  {change: func(d *deployment) { d.recreate("app-n-changelog") }, fails: "is lost"},
	"new repartition topic":          {change: func(d *deployment) { d.recreate("app-moved-repartition") }, fails: "was deleted"},
	"deleted group": {change: func(d *deployment) { d.must(d.Admin().DeleteGroup(d.Context(), "app")) },
		fails: "would count twice"},

	"retention of processed input":   {change: func(d *deployment) { d.expire("lines") }},
	"retention of unprocessed input": {change: func(d *deployment) { d.publishRound(); d.expire("lines") }, loses: true},
	"retention of held records": {change: func(d *deployment) { d.holdBack(); d.expire("app-moved-repartition") },
		loses: true},
	"retention of a changelog": {change: func(d *deployment) { d.expire("app-n-changelog"); d.storage = nil }, fails: "is lost"},
	"retention of a part of it": {change: func(d *deployment) {
		before, err := d.Admin().Offsets(d.Context(), "app-w-changelog", client.Latest())
		d.must(cmp.Or(err, d.runRound()))
		tp := client.TopicPartition{Topic: "app-w-changelog", Partition: client.ByKey(&client.Message{Key: []byte("1word0")}, 4)}
		d.expireBefore(tp, before[tp.Partition])
		d.storage = nil
	}, fails: "is lost"},

	"window size": {change: func(d *deployment) { d.windows = streams.Tumbling(time.Minute).Grace(0) },
		fails: "the state of another step"},
	"grace period":  {change: func(d *deployment) { d.windows = d.windows.Grace(time.Minute) }},
	"new step":      {change: func(d *deployment) { d.more = func(s textStream) { streams.Count(s, "new") } }, warns: "without state"},
	"removed step":  {change: func(d *deployment) { d.more = func(textStream) {} }},
	"renamed Rekey": {change: func(d *deployment) { d.rekey = "other" }},

	"lost local state": {change: func(d *deployment) { d.storage = nil }},
	"stale local state": {change: func(d *deployment) {
		stale := d.storage
		d.storage = nil
		d.must(d.runRound())
		d.storage = stale
		time.Sleep(48 * time.Hour)
	}},
	"watermarks on":                     {change: func(d *deployment) { d.opts = []streams.Option{watermarks} }},
	"watermarks on, with held records":  {change: func(d *deployment) { d.holdBack(); d.opts = []streams.Option{watermarks} }},
	"watermarks off, with held records": {change: func(d *deployment) { d.holdBack(); d.opts, d.untimed = nil, true }},
	"at least once":                     {change: func(d *deployment) { d.opts = append(d.opts, streams.AtLeastOnce()) }},
}

func TestApplicationContinuesOrNamesTheRemedyAfterAnyChangeWhileItIsStopped(t *testing.T) {
	for name, test := range changesWhileStopped {
		for mode, opts := range map[string][]streams.Option{"": nil, ", from watermarks": {watermarks}} {
			t.Run(name+mode, func(t *testing.T) {
				inWorld(t, []string{"lines", "counts"}, func(w world) {
					d := &deployment{world: w, keys: withSchemaID("1"), values: withSchemaID("1"), rekey: "moved", opts: opts,
						windows: streams.Tumbling(time.Hour).Grace(0), more: func(s textStream) { streams.ToTable(s, "t") },
						storage: streams.InMemory()}
					w.must(d.runRound())
					test.change(d)
					err := d.runRound()
					if test.fails != "" {
						wantErrorWith(w.T, err, test.fails)
						wantErrorWith(w.T, err, "reset the application")
						w.must(streams.Reset(w.Context(), w.Client, d.topology()))
						w.recreate("counts")
						w.log.Reset()
						err = d.runRound()
					}
					if test.loses {
						if !errors.Is(err, client.ErrOffsetOutOfRange) {
							w.Errorf("got %v, want ErrOffsetOutOfRange", err)
						}
						w.must(d.runRound())
						w.wantLogged("level=WARN", 0)
						return
					}
					w.must(err)
					if test.warns == "" {
						w.wantLogged("level=WARN", 0)
						d.wantEachCountOnce()
					} else if !strings.Contains(w.log.String(), test.warns) {
						w.Errorf("got the log %q, want a warning with %q", w.log, test.warns)
					}
				})
			})
		}
	}
}

func (d *deployment) wantEachCountOnce() {
	d.wantRecords("counts", 5*int(d.rounds))
	seen := map[string]bool{}
	for _, m := range d.read("counts") {
		word, n, err := countsTopic.Decode(d.Context(), m)
		if err != nil || n > d.rounds || seen[fmt.Sprint(word, "=", n)] {
			d.Errorf("got %s=%d and %v, want each count up to %d once", word, n, err, d.rounds)
		}
		seen[fmt.Sprint(word, "=", n)] = true
	}
}
