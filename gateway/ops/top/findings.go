package top

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// A mistake is named only if it lasts, which the start or the end of many clients does not, and from a rate at which it costs something.
const (
	lastingSamples = activity.Window - 1
	// minChurn is the rate of producers or connections, minCommits that of commits. A slow cluster lets a consumer reach fewer.
	minChurn, minCommits, minSlowCommits = 1, 10, 3
	// A hot partition gets hotFactor times the average of its topic's other partitions. Producers stick to one partition for 16 to 64 KiB
	// of records without keys, so these need minHotBytes per second, where records with keys need a rate of minHotKeyed.
	hotFactor, minHotBytes, minHotKeyed = 5, 200 << 10, 50
	// maxFindings bounds the findings of each kind.
	maxFindings = 20
)

var remedies = map[string]string{
	ProducerPerRecord:   "Create one producer when the application starts, and share it.",
	ConnectionPerRecord: "Keep the producer or connection open, and reuse it. Over HTTP, use keep-alive.",
	CommitPerRecord:     "Commit once for each batch of records, or at an interval.",
	HotPartition:        "Choose a key with more distinct values, or no key if order does not matter.",
}

var (
	// varying matches the parts of an id that may be a counter or random: the words with a digit.
	varying = lazyregexp.New(`[[:alpha:]]*[0-9][[:alnum:]]*`)
	// generated matches the ids that Java and Python libraries give each new producer of a process.
	generated = lazyregexp.New(`^(kafka-python-|aiokafka-)?producer-[0-9]+$`)
)

func lasting(seen uint8) bool { return bits.OnesCount8(seen) >= lastingSamples }

func (r *rates) sustains(what activity.Count, rate float64) bool {
	return r.of[what] >= rate && lasting(r.seen[what])
}

func (s *sum) findings() []Finding {
	all := slices.Concat(s.findChurn(), s.findCommits(), s.findHotPartitions())
	slices.SortFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(b.Rate, a.Rate), cmp.Compare(a.Text, b.Text))
	})
	worst, listed := []Finding{}, map[string]int{}
	for _, f := range all {
		listed[f.Kind]++
		if listed[f.Kind] <= maxFindings {
			f.Remedy = remedies[f.Kind]
			worst = append(worst, f)
		}
	}
	return worst
}

func describe(c Identity) string {
	parts := []string{"user " + c.User, c.Address, strings.TrimSpace(c.Protocol + " " + c.Library + " " + c.Version)}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return fmt.Sprintf("%s (%s)", cmp.Or(c.ID, "an unnamed client"), strings.Join(parts, ", "))
}

func newFinding(kind string, c Identity, does string, rate float64) Finding {
	return Finding{Kind: kind, Client: &c, Rate: round(rate), Text: fmt.Sprintf("%s %s, %.0f per second.", describe(c), does, rate)}
}

// findChurn finds producers and connections that last for one record. Each may have an id of its own, so suspects that don't stand out
// alone are added up with those whose ids differ only in numbers.
func (s *sum) findChurn() (found []Finding) {
	families := map[Identity]*rates{}
	for id, r := range s.clients {
		if f, is := churnOf(id, r); is {
			found = append(found, f)
		} else if r.of[activity.SingleUses] > 0 || r.of[activity.Producers] > 0 && generated.MatchString(id.ID) {
			id.ID = varying.ReplaceAllString(id.ID, "*")
			entry(families, id).add(r)
		}
	}
	for id, r := range families {
		if f, is := churnOf(id, r); is {
			found = append(found, f)
		}
	}
	return found
}

func churnOf(id Identity, r *rates) (f Finding, is bool) {
	producers, records, connections := r.of[activity.Producers], r.of[activity.Records], r.of[activity.SingleUses]
	reconnects := r.sustains(activity.SingleUses, minChurn)
	oneEach := lasting(r.seen[activity.Records]) && records <= 1.5*producers
	if r.sustains(activity.Producers, minChurn) && oneEach || reconnects && producers >= connections/2 {
		return newFinding(ProducerPerRecord, id, "creates a producer for each record", producers), true
	}
	if reconnects {
		return newFinding(ConnectionPerRecord, id, "opens a connection for each record", connections), true
	}
	return Finding{}, false
}

func (s *sum) findCommits() (found []Finding) {
	rate := float64(minCommits)
	if len(s.slow) > 0 {
		rate = minSlowCommits
	}
	for id, r := range s.clients {
		if single := r.of[activity.SingleCommits]; r.sustains(activity.SingleCommits, rate) && single >= r.of[activity.Commits]/2 {
			found = append(found, newFinding(CommitPerRecord, id, "commits after each record", single))
		}
	}
	return found
}

func (s *sum) findHotPartitions() (found []Finding) {
	if len(s.missing) > 0 || slices.Contains(s.samples, 0) {
		return nil // the partitions of that node would look idle
	}
	for id, p := range s.partitions {
		topic, _ := s.topicByID(id.Topic)
		all := s.topics[msg.TopicPartition{Topic: id.Topic}]
		busy := p.BytesIn >= minHotBytes || p.keyed >= max(minHotKeyed, p.RecordsIn/2)
		if !busy || !lasting(p.seen) || all == nil || topic.Internal || len(topic.Partitions) < 2 {
			continue
		}
		if others := (all.BytesIn + s.unlisted - p.BytesIn) / float64(len(topic.Partitions)-1); p.BytesIn < hotFactor*others {
			continue
		}
		f := Finding{Kind: HotPartition, Partition: &p.Partition, Rate: p.RecordsIn, Client: s.mainProducer(id, p.RecordsIn)}
		f.Text = fmt.Sprintf("Partition %s:%d on node %d is hot: it gets %.0f %% of the bytes of %d partitions", topic.Name, id.Partition,
			p.Node, min(100*p.BytesIn/all.BytesIn, 100), len(topic.Partitions))
		if f.Client != nil {
			f.Text += ", above all from " + describe(*f.Client)
		}
		f.Text += "."
		found = append(found, f)
	}
	return found
}

// mainProducer returns the client that sends the most records to a partition, or nil if none sends a third of their rate.
func (s *sum) mainProducer(to msg.TopicPartition, rate float64) (main *Identity) {
	target, most := activity.TargetOf(to), rate/3
	for id, r := range s.clients {
		if r.of[activity.Records] <= most {
			continue
		}
		sent := 0.0
		for _, targets := range r.targets {
			sent += float64(targets[target])
		}
		if sent > most {
			main, most = new(id), sent
		}
	}
	return main
}
