package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/ops/aclcheck"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Examination is what could be found out about a cluster.
type Examination struct {
	at time.Time
	// cluster is nil if no node has responded, and unreachable is the reason.
	cluster     *overview.Cluster
	unreachable error
	// nodes are those that have described their configs.
	nodes []*node
	// topics and shareGroups have the configs that are not defaults.
	topics, shareGroups map[string]map[string]string
	// acls is nil if no node has described its configs.
	acls *aclcheck.Cluster
	// gaps are what could not be examined.
	gaps []error
}

type node struct {
	id      int32
	configs map[string]string
	// report is nil if the node has sent none.
	report *Report
}

// config returns the value of a broker config. DescribeConfigs omits some until they are set, so a missing one has its default.
func (n *node) config(name string) string {
	if value, described := n.configs[name]; described {
		return value
	}
	if value := configs.Resolve(msg.BrokerResource, name, configs.Layers{}).Value; value != nil {
		return *value
	}
	return ""
}

// Unreachable returns the examination of a cluster of which no node responds.
func Unreachable(why error, now time.Time) *Examination {
	return &Examination{at: now, unreachable: why}
}

// Examine requests the state of the cluster and of each node. withFiles adds what only a bundle needs.
func Examine(ctx context.Context, client *kgo.Client, timeout time.Duration, withFiles bool, now time.Time) *Examination {
	cluster, err := overview.Collect(ctx, client, timeout)
	if err != nil {
		return Unreachable(err, now)
	}
	e := &Examination{at: now, cluster: cluster}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	count := len(cluster.Nodes)
	nodes, groups, errs := make([]*node, count), make([][]string, count), make([]error, count)
	var requests sync.WaitGroup
	for i, n := range cluster.Nodes {
		if n.State == overview.Alive {
			requests.Go(func() {
				if nodes[i], errs[i] = examineNode(ctx, client.Broker(int(n.ID)), n.ID, withFiles); errs[i] == nil {
					groups[i], errs[i] = listShareGroups(ctx, client.Broker(int(n.ID)))
				}
			})
		}
	}
	requests.Wait()
	e.noteGap("the cluster", cluster.Refused)
	for i, n := range cluster.Nodes {
		e.noteGap(fmt.Sprint("node ", n.ID), errs[i])
	}
	if e.nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n == nil }); len(e.nodes) == 0 {
		return e
	}
	var topics []string
	for _, t := range cluster.Topics {
		topics = append(topics, *t.Topic)
	}
	source := client.Broker(int(e.nodes[0].id))
	e.topics, err = describeAll(ctx, source, kmsg.ConfigResourceTypeTopic, topics)
	e.noteGap("the configs of topics", err)
	e.shareGroups, err = describeAll(ctx, source, kmsg.ConfigResourceTypeGroupConfig, slices.Concat(groups...))
	e.noteGap("the configs of share groups", err)
	e.acls = aclcheck.Examine(ctx, client)
	return e
}

func (e *Examination) noteGap(what string, err error) {
	if err != nil {
		e.gaps = append(e.gaps, fmt.Errorf("examining %s: %w", what, err))
	}
}

// examineNode may return a part of the result with an error.
func examineNode(ctx context.Context, broker kmsg.Requestor, id int32, withFiles bool) (*node, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id)}}
	req.UnknownTags.Set(model.ReportTag, nil)
	if withFiles {
		req.UnknownTags.Set(model.ReportTag, []byte(model.ReportFiles))
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	n := &node{id: id, configs: map[string]string{}}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		n.configs = valuesOf(r.Configs)
	}
	err = errors.New("its release reports only configs")
	resp.UnknownTags.Each(func(tag uint32, text []byte) {
		if tag == model.ReportTag {
			n.report = &Report{}
			err = json.Unmarshal(text, n.report)
		}
	})
	if err == nil && withFiles && n.report.Files == nil {
		err = errors.New("its log and metrics need Alter on the cluster")
	}
	return n, err
}

func listShareGroups(ctx context.Context, broker kmsg.Requestor) (names []string, err error) {
	resp, err := (&kmsg.ListGroupsRequest{TypesFilter: []string{"share"}}).RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		names = append(names, g.Group)
	}
	return names, kerr.ErrorForCode(resp.ErrorCode)
}

// describeAll returns the configs that are not defaults, by resource, and the first error.
func describeAll(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType,
	names []string) (all map[string]map[string]string, first error) {
	all = map[string]map[string]string{}
	for some := range slices.Chunk(names, 500) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return all, err
		}
		for _, r := range resp.Resources {
			if first = cmp.Or(first, kerr.ErrorForCode(r.ErrorCode)); r.ErrorCode == 0 {
				all[r.ResourceName] = valuesOf(slices.DeleteFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
					return c.Source == kmsg.ConfigSourceDefaultConfig
				}))
			}
		}
	}
	return all, first
}

func valuesOf(described []kmsg.DescribeConfigsResponseResourceConfig) map[string]string {
	values := map[string]string{}
	for _, c := range described {
		if c.Value != nil && !c.IsSensitive {
			values[c.Name] = redact.URLs(*c.Value) // earlier releases hide less
		}
	}
	return values
}
