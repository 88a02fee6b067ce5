package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/reset"
)

const groupsFlags = "list describe delete reset-offsets group= all-groups offsets members state topic= all-topics to-earliest to-latest " +
	"to-offset= shift-by= execute dry-run timeout="

var resetTargets = []string{"to-earliest", "to-latest", "to-offset", "shift-by"}

func (c *call) groups(ctx context.Context) error {
	action, err := c.oneOf("list", "describe", "delete", "reset-offsets")
	need := func(when bool, names ...string) {
		if _, missing := c.oneOf(names...); when {
			err = cmp.Or(err, missing)
		}
	}
	need(action != "list", "group", "all-groups")
	need(action == "reset-offsets", resetTargets...)
	need(action == "reset-offsets", "topic", "all-topics")
	need(c.has("dry-run"), "dry-run", "execute")
	to := overview.Position{End: c.has("to-latest")}
	if c.has("to-offset") {
		to.Offset = new(c.number("to-offset", 64, 0))
	}
	shift := c.number("shift-by", 64, 0)
	c.patience = time.Duration(c.number("timeout", 32, 30_000)) * time.Millisecond
	err = cmp.Or(err, c.invalid, c.onlyWith("describe", "offsets", "members", "state"), c.onlyWith("reset-offsets", resetTargets...),
		c.onlyWith("reset-offsets", "topic", "all-topics", "execute", "dry-run"))
	if err != nil {
		return err
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	names, err := c.chooseGroups(ctx)
	if err == nil && action == "delete" {
		err = c.deleteGroups(ctx, names)
	}
	for _, name := range names {
		switch action {
		case "list":
			c.printf("%s\n", name)
		case "describe":
			err = cmp.Or(err, c.describeGroup(ctx, name))
		case "reset-offsets":
			err = cmp.Or(err, c.resetGroup(ctx, name, to, shift))
		}
	}
	if invalid, ok := errors.AsType[kafkaError](err); ok && invalid.code == nil {
		return err
	}
	if err != nil { // Kafka's exits with 0, unless an argument is invalid
		c.printf("\nError: Executing consumer group command failed due to %s\n", asException(err))
	}
	return nil
}

func (c *call) chooseGroups(ctx context.Context) ([]string, error) {
	if c.has("group") && !c.has("list") {
		return c.values["group"], nil
	}
	all, err := c.admin.ListGroups(ctx)
	return slices.DeleteFunc(all.Groups(), func(name string) bool { return cmp.Or(all[name].ProtocolType, "consumer") != "consumer" }), err
}

func (c *call) deleteGroups(ctx context.Context, names []string) error {
	results, err := c.admin.DeleteGroups(ctx, names...)
	if err != nil {
		return err
	}
	if results.Error() == nil {
		c.printf("Deletion of requested consumer groups ('%s') was successful.\n", strings.Join(names, "', '"))
		return nil
	}
	c.printf("\nError: Deletion of some consumer groups failed:\n")
	for _, r := range results.Sorted() {
		if r.Err != nil {
			c.printf("* Group '%s' could not be deleted due to: %s\n", r.Group, asException(brokerError(r.Err, "")))
		}
	}
	return nil
}

// chosenPartitions returns those of --topic NAME[:0,1], with nil for all of a topic.
func (c *call) chosenPartitions() (map[string][]int32, error) {
	chosen := map[string][]int32{}
	for _, text := range c.values["topic"] {
		topic, numbers, hasNumbers := strings.Cut(text, ":")
		if hasNumbers && len(input.Split(numbers, ",")) == 0 {
			return nil, failf("Invalid topic arg '%s', expected topic name and partitions", text)
		}
		partitions := chosen[topic]
		for _, number := range input.Split(numbers, ",") {
			p, err := strconv.ParseInt(number, 10, 32)
			if err != nil {
				return nil, failf("Invalid partition '%s' specified in topic arg '%s'", number, text)
			}
			partitions = append(partitions, int32(p))
		}
		if hasNumbers && slices.Contains(c.values["topic"], topic) {
			return nil, fmt.Errorf("topic %s is given both with and without partitions: remove one of them", topic)
		}
		chosen[topic] = partitions
	}
	return chosen, nil
}

func (c *call) resetGroup(ctx context.Context, name string, to overview.Position, shift int64) error {
	chosen, err := c.chosenPartitions()
	if err != nil {
		return err
	}
	g, err := c.findGroup(ctx, name)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	if len(g.members) > 0 {
		c.printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state is %s.\n", name, g.state)
		return nil
	}
	var committed kadm.OffsetResponses
	if committed, err = c.admin.FetchOffsets(ctx, name); err != nil {
		return err
	}
	moves, err := reset.Plan(ctx, c.admin, committed, chosen, to)
	if err != nil {
		return err
	}
	if c.has("all-topics") { // in Kafka, these are the partitions with a committed offset
		moves = slices.DeleteFunc(moves, func(m reset.Move) bool { return m.From < 0 })
	}
	if c.has("shift-by") {
		var skipped []string
		if moves, skipped = reset.Shift(moves, shift); skipped != nil {
			return failf("Cannot shift offset for partition %s since there is no current committed offset", skipped[0])
		}
	}
	if c.has("execute") {
		if err := reset.Commit(ctx, c.admin, name, false, moves); err != nil {
			return err
		}
	} else if !c.has("dry-run") {
		fmt.Fprintln(c.Err, "WARN: No action will be performed as the --execute option is missing.")
	}
	rows := [][]any{{"GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"}}
	for _, m := range moves {
		rows = append(rows, []any{name, m.Topic, m.Partition, m.To})
	}
	c.printTable(rows, 15, 15, 10)
	return nil
}

// printTable prints rows after an empty line. widths are the least ones of all columns but the last.
func (c *call) printTable(rows [][]any, widths ...int) {
	layout := ""
	for i, width := range widths {
		for _, row := range rows {
			width = max(width, len(fmt.Sprint(row[i])))
		}
		layout += fmt.Sprintf("%%-%dv ", width)
	}
	c.printf("\n")
	for _, row := range rows {
		c.printf(layout+"%v\n", row...)
	}
}
