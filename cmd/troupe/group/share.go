package group

import (
	"context"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// addShares adds the partitions that a share group has read, with their start offsets in the place of committed ones.
func (v *View) addShares(starts kadm.ShareOffsets) {
	for _, o := range starts.Sorted() {
		v.Partitions = append(v.Partitions, groupPartition{Topic: o.Topic, Partition: o.Partition, Committed: o.StartOffset, Lag: o.Lag})
	}
}

// addShareLags sets the lags of the share groups in a list.
func addShareLags(ctx context.Context, admin *kadm.Client, groups []listedGroup) (err error) {
	var names []string
	for _, g := range groups {
		if g.Protocol == overview.ShareType {
			names = append(names, g.Group)
		}
	}
	described := overview.ShareOffsets(ctx, admin, names...)
	for i, listed := range groups {
		g := described[listed.Group]
		if g.Err != nil && !cli.LacksRight(g.Err) {
			err = g.Err
		}
		if g.Err == nil && len(g.Offsets) > 0 {
			var v View
			g.Offsets.Each(func(o kadm.ShareOffset) { v.Partitions = append(v.Partitions, groupPartition{Lag: o.Lag}) })
			groups[i].Lag = v.totalLag()
		}
	}
	return err
}

// AddQueue adds what Kafka's protocol does not tell of a share group. The description is of use without it.
func (v *View) AddQueue(ctx context.Context, api adminapi.Client, warnings io.Writer) {
	queue, err := api.Queue(ctx, v.Group)
	if err == nil {
		v.Queue = &queue
	} else if ctx.Err() == nil {
		fmt.Fprintf(warnings, "warning: the states of the records of group %s are not known: %s\n", cli.Printable(v.Group, ""),
			cli.Printable(err.Error(), ""))
	}
}

func (v *View) printShares(out io.Writer) error {
	members, lag := wording.Counted(len(v.Members), "member"), v.totalLag()
	if q := v.Queue; q != nil && q.Workers > 0 {
		members += " and " + wording.Counted(q.Workers, "worker") + " over NATS, HTTP or the Go SDK"
	}
	if q := v.Queue; q != nil && q.Verdict.Unknown == 0 {
		lag = q.Total.Lag // of the same moment as the table
	}
	fmt.Fprintf(out, "%s: %s, %s, %s, lag %s, coordinated by node %d\n", cli.Printable(v.Group, ""), v.Type, v.State, members,
		cli.Known(lag), v.Coordinator)
	if v.Queue != nil {
		return printQueue(out, v.Queue)
	} else if len(v.Partitions) == 0 {
		return nil
	}
	rows := [][]string{{"TOPIC", "PARTITION", "START", "END", "LAG"}}
	for _, p := range v.Partitions {
		rows = append(rows, []string{p.Topic, fmt.Sprint(p.Partition), cli.Known(p.Committed), cli.Known(p.End), cli.Known(p.Lag)})
	}
	return cli.Table(out, rows)
}

func printQueue(out io.Writer, q *explain.Queue) (err error) {
	rows := [][]string{{"TOPIC", "PARTITION", "START", "END", "LAG", "WAITING", "LOCKED", "RETRYING", "BLOCKED", "DYING", "DEAD",
		"DROPPED"}}
	for _, p := range q.Partitions {
		row := []string{p.Topic}
		for _, n := range []int64{int64(p.Partition), p.Start, p.End, p.Lag, p.Waiting, p.Locked, p.Retrying, p.Blocked, p.Dying,
			p.DeadLettered, p.Dropped} {
			row = append(row, cli.Known(n))
		}
		rows = append(rows, row)
	}
	if len(q.Partitions) > 0 {
		err = cli.Table(out, rows)
	}
	fmt.Fprintf(out, "verdict: group %s %s\n", cli.Printable(q.Group, ""), cli.Printable(q.Verdict.Why, ""))
	noteGivenUp(out, q)
	return err
}

// noteGivenUp says what has become of the records that a share group has given up, and what to do about them.
func noteGivenUp(out io.Writer, q *explain.Queue) {
	group := cli.Printable(cli.ShellWord(q.Group), "")
	if n := q.Total.DeadLettered; n > 0 && q.DeadLetterTopic != "" {
		fmt.Fprintf(out, "%s so far; `troupe group redrive %s` sends back those in %s that were not sent before\n",
			wording.Counted(n, "dead letter"), group, cli.Printable(q.DeadLetterTopic, ""))
	}
	if n := q.Total.Dropped; n > 0 && q.Drops {
		fmt.Fprintf(out, "%s dropped so far; to keep such records, run `troupe group alter %s --set %s=TOPIC`\n",
			wording.Counted(n, "record"),
			group, configs.DeadLetterTopic)
	}
}

// isUsed reports whether a group has members, or workers without a share session, which only its state shows.
func (v *View) isUsed() bool {
	return len(v.Members) > 0 || v.Type == overview.ShareType && v.State == "Stable"
}

// HasWorkers is the error for a change that needs a share group without members.
func HasWorkers(group string) error {
	return fmt.Errorf("group %s has members or workers; stop them, and wait %v: `troupe group describe %s` shows them", group,
		msg.ShareReportLife, cli.ShellWord(group))
}
