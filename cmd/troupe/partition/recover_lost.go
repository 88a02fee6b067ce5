package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/txn"
)

const lostHelp = "A partition is lost if the node of each replica has returned with another disk, or is down and decommissioned. It\n" +
	"starts empty, at offset 0. --lost does that for all of them, but for _schemas and __transaction_state only with\n" +
	"--include. The latter also aborts the transactions that no coordinator knows. You can safely repeat the command."

// consequences has the topics that are confirmed separately, since their loss harms other topics.
var consequences = map[string]string{
	msg.SchemasTopic: "Records with the lost schemas can't be decoded. New schemas get other ids",
	msg.TransactionsTopic: "The transactions that it had are aborted wherever they are open, even one that was committed and has\n" +
		"reached only some of its partitions",
}

// recoveryPlan has the partitions that continue with one replica, and those that have none left.
type recoveryPlan struct{ surviving, lost []clusterview.Partition }

// plan chooses the partitions, and says which lost ones it leaves out.
func (o *recovery) plan(c *cobra.Command, args []string) (plan recoveryPlan, err error) {
	if !o.lost {
		if plan.surviving, err = o.choose(c.Context(), c.ErrOrStderr(), args); err != nil {
			return plan, err
		}
	}
	// If the list can't be read, nothing counts as lost. The recovery of a partition that is lost then fails.
	all, err := o.API().LostPartitions(c.Context())
	if o.lost && err != nil {
		return plan, err
	}
	if o.lost && len(all) == 0 {
		fmt.Fprintln(c.ErrOrStderr(),
			"no partition is lost; if a node will never return, first run `troupe cluster decommission --detach ID`")
	}
	skipped := map[string]bool{}
	for _, l := range all {
		p := clusterview.Partition{Topic: l.Topic, Partition: l.Partition}
		lacksReplica := slices.Contains(l.Nodes, o.node) && !slices.Contains(l.Placeholders, o.node)
		if at := slices.Index(plan.surviving, p); at >= 0 && lacksReplica {
			plan.surviving = slices.Delete(plan.surviving, at, at+1)
		} else if !o.lost {
			continue
		}
		if len(args) > 0 { // naming a partition includes it
			o.include = []string{p.Topic}
		}
		if consequences[p.Topic] != "" && !slices.Contains(o.include, p.Topic) {
			skipped[p.Topic] = true
		} else {
			plan.lost = append(plan.lost, p)
		}
	}
	for _, topic := range cli.SortedKeys(skipped) {
		fmt.Fprintf(c.ErrOrStderr(), "warning: %s has lost partitions, too, and they stay offline: `%s` starts them empty\n", topic,
			txn.RecoverIncluding(topic))
	}
	return plan, nil
}

// confirmLost asks once for all ordinary topics, and once for each topic with consequences.
func (o *recovery) confirmLost(c *cobra.Command, lost []clusterview.Partition) error {
	if o.yes {
		return nil
	}
	var names []string
	separate := map[string]bool{}
	for _, p := range lost {
		if consequences[p.Topic] != "" {
			separate[p.Topic] = true
		} else {
			names = append(names, fmt.Sprintf("%s:%d", p.Topic, p.Partition))
		}
	}
	if len(names) > 0 {
		what := fmt.Sprintf("%s\n%s will start empty. An old disk that returns won't bring the records back", strings.Join(names, " "),
			wording.Counted(len(names), "lost partition"))
		if err := cli.ConfirmByTyping(c, what, "the number of partitions", fmt.Sprint(len(names))); err != nil {
			return err
		}
	}
	for _, topic := range cli.SortedKeys(separate) {
		what := fmt.Sprintf("The lost partitions of %s will start empty.\n%s", topic, consequences[topic])
		if err := cli.ConfirmByTyping(c, what, "the topic's name", topic); err != nil {
			return err
		}
	}
	return nil
}

// maxFailuresInARow is when recoverLost takes failures to be the cluster's, and not those of single partitions.
const maxFailuresInARow = 20

// recoverLost starts partitions empty. One that has to wait for a node does not hold up the others.
func (o *recovery) recoverLost(c *cobra.Command, lost []clusterview.Partition) (restarted []clusterview.Partition, failed error) {
	inARow := 0
	for _, p := range lost {
		done, err := o.API().RecoverLost(c.Context(), p.Topic, p.Partition)
		inARow++
		if err == nil {
			restarted, inARow, err = append(restarted, p), 0, o.print(c, done)
		}
		failed = errors.Join(failed, err)
		if inARow == maxFailuresInARow || c.Context().Err() != nil {
			break
		}
	}
	return restarted, failed
}
