package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// warnOfSkippedRecords names the groups that may miss the first records of a topic's new partitions. Only their clients know whether
// they reset to latest.
func warnOfSkippedRecords(ctx context.Context, cl *kgo.Client, topic string, warnings io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the change is made, and must not wait for a coordinator that is down
	defer cancel()
	groups, complete := consumerGroupsOf(ctx, cl, topic)
	if len(groups) == 0 && complete {
		return
	}
	for i, name := range groups {
		groups[i] = printable(shellWord(name), "")
	}
	if !complete {
		groups = append(groups, "any that could not be listed or described")
	}
	fmt.Fprintf(warnings, "warning: consumers with auto.offset.reset=latest, the default of most clients, skip what is written to the new "+
		"partitions before they find them, which can take five minutes; pause the producers until `troupe group describe` shows a member "+
		"for each partition. The groups of %s: %s\n", topic, strings.Join(groups, ", "))
}

// consumerGroupsOf returns the groups that have an offset or a member in a topic, sorted. It leaves out share groups and the cluster's
// own groups, which begin a new partition at its start.
func consumerGroupsOf(ctx context.Context, cl *kgo.Client, topic string) (reading []string, complete bool) {
	all, errList := kafkaclient.AllGroups(ctx, cl)
	var names []string
	for _, g := range all.Sorted() {
		own := strings.HasPrefix(g.Group, msg.DelayGroupPrefix) || strings.HasPrefix(g.Group, redrive.GroupPrefix)
		if !own && g.ProtocolType != overview.ShareType {
			names = append(names, g.Group)
		}
	}
	complete = errList == nil && seesAllGroups(ctx, cl)
	committed := kadm.NewClient(cl).FetchManyOffsets(ctx, names...)
	var uncommitted []string
	for _, name := range names {
		switch offsets, found := committed[name]; {
		case !found || offsets.Err != nil:
			complete = false
		case len(offsets.Fetched[topic]) > 0:
			reading = append(reading, name)
		case all[name].State != "Empty":
			uncommitted = append(uncommitted, name)
		}
	}
	for name, g := range anygroup.Describe(ctx, cl, uncommitted, anygroup.Classic, anygroup.Consumer, anygroup.Streams) {
		complete = complete && g.Err == nil
		if slices.ContainsFunc(g.Members, func(m anygroup.Member) bool { return len(m.Partitions()[topic]) > 0 }) {
			reading = append(reading, name)
		}
	}
	slices.Sort(reading)
	return reading, complete
}

// seesAllGroups reports whether the user has Describe on the cluster. Without it, the list of groups is filtered.
func seesAllGroups(ctx context.Context, cl *kgo.Client) bool {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, cl)
	return err == nil && response.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) != 0
}
