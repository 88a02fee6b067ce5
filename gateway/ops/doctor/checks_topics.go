package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

func (all *findings) checkReplication(e *Examination) {
	var few, strict, capped []string
	minISR := func(topic string) int {
		n, _ := strconv.Atoi(e.topics[topic]["min.insync.replicas"])
		return n
	}
	factors := map[string]int{}
	for _, t := range e.cluster.Topics {
		for _, p := range t.Partitions {
			if least, known := factors[*t.Topic]; !known || len(p.Replicas) < least {
				factors[*t.Topic] = len(p.Replicas)
			}
		}
	}
	for topic, factor := range factors {
		if minISR(topic) > factor {
			capped = append(capped, topic)
		}
		if factor < safeReplicas {
			few = append(few, topic)
		} else if minISR(topic) >= factor {
			strict = append(strict, topic)
		}
	}
	// A topic gets the same steps in each finding, so that no remedy undoes an earlier one.
	steps := func(topic string) []string { return replicationSteps(topic, factors[topic], minISR(topic)) }
	add := func(severity, text string, topics []string) {
		if len(topics) == 0 {
			return
		}
		remedy := runForEach(topics, steps)
		if len(e.cluster.Nodes) < safeReplicas {
			remedy = "once there are three nodes, " + remedy
		}
		all.add(severity, "replication", text+listed(topics), remedy)
	}
	add(Problem, "a replication factor below 3 in ", few)
	add(Warning, "acks=all fails while any replica is down in ", strict)
	add(Warning, "min.insync.replicas exceeds the replication factor, and is capped at it, in ", capped)
	all.checkRacksOfISR(e.cluster, minISR)
}

// checkRacksOfISR finds the topics whose min.insync.replicas allows for the loss of a node, but not of a rack. Those that would lose their
// majority, too, are rack risks.
func (all *findings) checkRacksOfISR(c *overview.Cluster, minISR func(topic string) int) {
	racks, topics := map[int32]string{}, map[string][]string{}
	for _, n := range c.Nodes {
		racks[n.ID] = n.Rack
	}
	for _, t := range c.Topics {
		needed := minISR(*t.Topic)
		for _, p := range t.Partitions {
			inRack := map[string]int{}
			for _, id := range p.Replicas {
				inRack[racks[id]]++
			}
			for rack, n := range inRack {
				left := len(p.Replicas) - n
				if rack != "" && n < left && left < needed && needed < len(p.Replicas) && !slices.Contains(topics[rack], *t.Topic) {
					topics[rack] = append(topics[rack], *t.Topic)
				}
			}
		}
	}
	for _, rack := range slices.Sorted(maps.Keys(topics)) {
		all.add(Warning, "racks", fmt.Sprintf("acks=all fails while rack %q is down in %s", rack, listed(topics[rack])),
			"lower min.insync.replicas to the number of replicas in the other racks, or add a rack")
	}
}

// replicationSteps returns the commands after which a topic survives the loss of a replica. The cap on min.insync.replicas rises as soon
// as replicas are assigned, so a capped topic would reject acks=all until they have caught up.
func replicationSteps(topic string, factor, minISR int) (steps []string) {
	setMinISR := func(n int) {
		steps = append(steps, shellword.Command("troupe topic alter", topic, "--set min.insync.replicas="+strconv.Itoa(n)))
	}
	current := minISR
	if factor < safeReplicas {
		if minISR > factor {
			current = factor
			setMinISR(factor)
		}
		factor = safeReplicas
		steps = append(steps, shellword.Command("troupe topic alter", topic, "--replication-factor 3"))
	}
	if want := min(minISR, factor-1); want != current {
		setMinISR(want)
	}
	return steps
}

// checkRegistry leaves out a copy, whose configs are those of its source.
func (all *findings) checkRegistry(e *Examination) {
	if own := e.topics[msg.SchemasTopic]; own[configs.DeletionProtection] == "false" && own[msg.StoredBatchesConfig] != "true" {
		all.add(Warning, "configs", "a Kafka client that deletes "+msg.SchemasTopic+" deletes all schemas, since its protection was lifted",
			"run "+shellword.Command("troupe topic alter", msg.SchemasTopic, "--set "+configs.DeletionProtection+"=true"))
	}
}

var unfitForTopic = lazyregexp.New(`[^a-zA-Z0-9._-]`)

func (all *findings) checkQueues(e *Examination) {
	const key, longestName = "errors.deadletterqueue.topic.name", 200
	dropping := slices.DeleteFunc(slices.Collect(maps.Keys(e.shareGroups)), func(g string) bool { return e.shareGroups[g][key] != "" })
	if len(dropping) == 0 {
		return
	}
	all.add(Warning, "queues", "records that keep failing are dropped in "+listed(dropping), runForEach(dropping, func(g string) []string {
		topic := e.nodes[0].config(key+".prefix") + unfitForTopic.ReplaceAllString(g[:min(len(g), longestName)], "-")
		prepare := "troupe topic create"
		if _, exists := e.topics[topic]; exists {
			prepare = "troupe topic alter"
		}
		return []string{shellword.Command(prepare, topic, "--set errors.deadletterqueue.group.enable=true"),
			shellword.Command("troupe group alter", g, "--set", shellword.Quote(key+"="+topic))}
	}))
}

func (all *findings) checkJobRetention(e *Examination) {
	expiring := int64(0)
	for _, n := range e.nodes {
		if n.report != nil {
			expiring += n.report.ExpiringJobs
		}
	}
	if expiring > 0 {
		all.add(Warning, "queues", "retention will soon delete unfinished jobs, about "+strconv.FormatInt(expiring, 10),
			"look for a lag with troupe queue list, and let troupe group why name the topic; raise its retention, and then add workers")
	}
	var unread []string
	for topic, own := range e.topics {
		if _, exists := e.shareGroups[topic]; !exists && configs.FinishedRetentionOf(own) >= 0 && len(e.gaps) == 0 {
			unread = append(unread, topic)
		}
	}
	if len(unread) > 0 {
		all.add(Warning, "queues",
			configs.FinishedRetention+" deletes nothing without a share group of the topic's name, in "+listed(unread),
			"start the queue's workers, or replace that config by retention.ms")
	}
}

// runForEach returns a remedy with the commands for the names that a finding lists.
func runForEach(names []string, commands func(name string) []string) string {
	var all []string
	for _, name := range slices.Sorted(slices.Values(names))[:min(len(names), listedNames)] {
		all = append(all, commands(name)...)
	}
	remedy := "run " + strings.Join(all, ", then ")
	if len(names) > listedNames {
		remedy += "; then run the doctor again for the others"
	}
	return remedy
}
