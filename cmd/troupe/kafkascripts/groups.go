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

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/reset"
)

const groupsFlags = "list describe delete reset-offsets group= all-groups offsets members state= topic= all-topics to-earliest " +
	"to-latest to-offset= shift-by= execute dry-run timeout= delete-offsets type= verbose to-current to-datetime= by-duration="

var resetTargets = []string{"to-earliest", "to-latest", "to-offset", "shift-by", "to-current", "to-datetime", "by-duration"}

// readGroupsAction returns the action, after checking that the other flags fit it.
func (a *arguments) readGroupsAction() (string, error) {
	action, err := a.oneOf("list", "describe", "delete", "reset-offsets", "delete-offsets")
	need := func(when bool, names ...string) {
		if _, missing := a.oneOf(names...); when {
			err = cmp.Or(err, missing)
		}
	}
	need(action != "list", "group", "all-groups")
	need(action == "reset-offsets", resetTargets...)
	need(action == "reset-offsets", "topic", "all-topics")
	need(action == "delete-offsets", "group")
	need(action == "delete-offsets", "topic")
	need(a.has("dry-run"), "dry-run", "execute")
	if action != "list" {
		err = cmp.Or(err, a.onlyWith("describe", "state"))
	}
	if action != "delete-offsets" {
		err = cmp.Or(err, a.onlyWith("reset-offsets", "topic"))
	}
	return action, cmp.Or(err, a.onlyWith("describe", "offsets", "members", "verbose"), a.onlyWith("list", "type"),
		a.onlyWith("reset-offsets", resetTargets...), a.onlyWith("reset-offsets", "all-topics", "execute", "dry-run"))
}

// readResetTarget returns the position of a reset. For --to-current, it is that of the partitions without a committed offset.
func (a *arguments) readResetTarget() (overview.Position, error) {
	at := func(t time.Time) overview.Position { // negative timestamps have other meanings
		return overview.Position{Time: new(time.UnixMilli(max(0, t.UnixMilli())))}
	}
	switch {
	case a.has("to-offset"):
		return overview.Position{Offset: new(a.number("to-offset", 64, 0))}, nil
	case a.has("by-duration"):
		if back, valid := configs.ParseISODuration(a.text("by-duration")); valid {
			return at(time.Now().Add(-back)), nil
		}
		return overview.Position{}, fmt.Errorf("invalid --by-duration: got %q, want PnDTnHnMnS, such as PT1H", a.text("by-duration"))
	case a.has("to-datetime"):
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if t, err := time.Parse("2006-01-02T15:04:05"+zone, a.text("to-datetime")); err == nil {
				return at(t), nil
			}
		}
		return overview.Position{}, fmt.Errorf("invalid --to-datetime: got %q, want YYYY-MM-DDThh:mm:ss.sss, in UTC or with an offset",
			a.text("to-datetime"))
	}
	return overview.Position{End: a.has("to-latest") || a.has("to-current")}, nil
}

func (c *call) groups(ctx context.Context) error {
	action, err := c.readGroupsAction()
	to, invalid := c.readResetTarget()
	shift := c.number("shift-by", 64, 0)
	c.patience = time.Duration(c.number("timeout", 32, 30_000)) * time.Millisecond
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	err = c.visitGroups(ctx, action, to, shift)
	if invalid, ok := errors.AsType[kafkaError](err); ok && invalid.code == nil {
		return err
	}
	if err != nil { // Kafka's exits with 0, unless an argument is invalid
		c.printf("\nError: Executing consumer group command failed due to %s\n", asException(err))
	}
	return nil
}

func (c *call) visitGroups(ctx context.Context, action string, to overview.Position, shift int64) error {
	if action == "list" && (c.has("state") || c.has("type")) {
		return c.listGroupsWithDetails(ctx)
	}
	names, err := c.chooseGroups(ctx)
	if err == nil && action == "delete" {
		return c.deleteGroups(ctx, names)
	}
	for _, name := range names {
		switch action {
		case "list":
			c.printf("%s\n", name)
		case "describe":
			err = cmp.Or(err, c.describeGroup(ctx, name))
		case "reset-offsets":
			err = cmp.Or(err, c.resetGroup(ctx, name, to, shift))
		case "delete-offsets":
			err = cmp.Or(err, c.deleteOffsets(ctx, name))
		}
	}
	return err
}

func (c *call) chooseGroups(ctx context.Context) ([]string, error) {
	if c.has("group") && !c.has("list") {
		return c.values["group"], nil
	}
	all, err := c.admin.ListGroups(ctx)
	return slices.DeleteFunc(all.Groups(), func(name string) bool { return !isConsumerProtocol(all[name].ProtocolType) }), err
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
	for i, m := range moves {
		if c.has("to-current") && m.From >= 0 {
			moves[i].To = m.From
		}
		if to.Time != nil && m.To == m.Log.End {
			c.printf("\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n", m.Partition, m.Topic)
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
	layout := columnLayout(rows, widths, " ")
	c.printf("\n")
	for _, row := range rows {
		c.printf(layout+"%v\n", row...)
	}
}

// columnLayout returns the format for the first columns of some rows, which have at least the given widths.
func columnLayout(rows [][]any, widths []int, separator string) (layout string) {
	for i, width := range widths {
		for _, row := range rows {
			width = max(width, len(fmt.Sprint(row[i])))
		}
		layout += fmt.Sprintf("%%-%dv%s", width, separator)
	}
	return layout
}
