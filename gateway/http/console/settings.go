package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/configcheck"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Setting is a config of a topic or a node, as Kafka's DescribeConfigs answers it.
type Setting struct {
	Name string `json:"name"`
	// Value is nil if it is not set, or secret.
	Value     *string `json:"value"`
	Source    string  `json:"source"`
	Type      string  `json:"type"`
	Text      string  `json:"text"`
	ReadOnly  bool    `json:"read_only,omitempty"`
	Sensitive bool    `json:"sensitive,omitempty"`
	// PerNode and ClusterWide are set for a broker config that can be changed only for one node, or only for all.
	PerNode     bool `json:"per_node,omitempty"`
	ClusterWide bool `json:"cluster_wide,omitempty"`
	// Own reports that the value can be reset here. Otherwise is the value without that, and OtherwiseSource where it comes from.
	Own             bool    `json:"own"`
	Otherwise       *string `json:"otherwise"`
	OtherwiseSource string  `json:"otherwise_source"`
}

func listSettings(q *request) (any, error) {
	name := q.PathValue("topic")
	return q.describeSettings(msg.TopicResource, name, "reading the settings of "+name)
}

func (q *request) describeSettings(t msg.ResourceType, name, what string) ([]Setting, error) {
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.IncludeSynonyms, ask.IncludeDocumentation = true, true
	one := kmsg.NewDescribeConfigsRequestResource()
	one.ResourceType, one.ResourceName = kmsg.ConfigResourceType(t), name
	ask.Resources = append(ask.Resources, one)
	answer, err := ask.RequestWith(q.Context(), cl)
	if err != nil {
		return nil, adminErr(what, err, "")
	}
	list := []Setting{}
	for _, r := range answer.Resources {
		text := ""
		if r.ErrorMessage != nil {
			text = *r.ErrorMessage
		}
		if err := adminErr(what, kerr.ErrorForCode(r.ErrorCode), text); err != nil {
			return nil, err
		}
		for i := range r.Configs {
			list = append(list, newSetting(t, &r.Configs[i]))
		}
	}
	for _, k := range configs.Keys(t) { // DescribeConfigs leaves out some of those that Kafka lacks until they are set
		if k.Copy == configs.Portable && !slices.ContainsFunc(list, func(s Setting) bool { return s.Name == k.Name }) {
			list = append(list, newSetting(t, &kmsg.DescribeConfigsResponseResourceConfig{Name: k.Name, Value: k.Default,
				Source: kmsg.ConfigSourceDefaultConfig, ConfigType: kmsg.ConfigType(k.Type), ReadOnly: k.ReadOnly,
				IsSensitive: k.Sensitive, Documentation: &k.Doc}))
		}
	}
	slices.SortFunc(list, func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

func newSetting(t msg.ResourceType, c *kmsg.DescribeConfigsResponseResourceConfig) Setting {
	s := Setting{
		Name: c.Name, Value: c.Value, Source: c.Source.String(), Type: c.ConfigType.String(), ReadOnly: c.ReadOnly,
		Sensitive: c.IsSensitive, Own: c.Source == kmsg.ConfigSourceDynamicTopicConfig,
		OtherwiseSource: kmsg.ConfigSourceDefaultConfig.String(),
	}
	key, known := configs.Lookup(t, c.Name)
	if known && t == msg.BrokerResource {
		s.Own = c.Source == kmsg.ConfigSourceDynamicBrokerConfig || c.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
		s.PerNode, s.ClusterWide = key.PerNode, key.ClusterWide
	}
	if c.Documentation != nil {
		s.Text = *c.Documentation
	}
	if !s.Own {
		s.Otherwise, s.OtherwiseSource = s.Value, s.Source
		return s
	}
	for _, level := range c.ConfigSynonyms { // the first one counts
		if level.Source == c.Source {
			continue
		}
		if s.Otherwise, s.OtherwiseSource = level.Value, level.Source.String(); level.Value != nil && !sameUnit(c.Name, level.Name) {
			text := level.Name + "=" + *level.Value
			s.Otherwise = &text
		}
		return s
	}
	// Kafka does not list a default that belongs to a config with another unit.
	if known {
		s.Otherwise = key.Default
	}
	return s
}

// sameUnit reports whether two configs hold a value in the same unit: log.retention.hours stands for retention.ms, too.
func sameUnit(a, b string) bool {
	return !strings.HasSuffix(a, ".ms") || strings.HasSuffix(b, ".ms")
}

func changeSettings(q *request) (any, error) {
	name := q.PathValue("topic")
	if err := q.require(rights.AlterTopicConfigs, name); err != nil {
		return nil, err
	}
	if _, err := q.query(acceptLoss); err != nil {
		return nil, err
	}
	return q.alterSettings(deletion.Change{Topic: name}, "changing "+name)
}

// acceptLoss is the parameter that confirms a change which deletes records. Without it, such a change fails with lossCode.
const acceptLoss, lossCode = "accept_loss", "DELETES_RECORDS"

// alterSettings completes a change with the configs in the body, of which those with null are reset, and makes it. The response has a
// body only if a config has no effect.
func (q *request) alterSettings(change deletion.Change, what string) (any, error) {
	var to map[string]*string
	if err := q.decode(&to); err != nil {
		return nil, err
	}
	if len(to) == 0 {
		return nil, errNoChange
	}
	if err := convertUnits(to); err != nil {
		return nil, err
	}
	t := msg.BrokerResource
	if change.Topic != "" {
		t = msg.TopicResource
	}
	change.Set = map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(to)) {
		if to[key] != nil {
			change.Set[key] = *to[key]
			continue
		}
		if _, known := configs.Lookup(t, key); !known {
			return nil, fail(http.StatusUnprocessableEntity, "%s: there is no config %.100q", what, key)
		}
		change.Unset = append(change.Unset, key)
	}
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	if change.ConcernsRecords() && q.URL.Query().Get(acceptLoss) != "true" {
		if err := q.checkLoss(cl, change, what); err != nil {
			return nil, err
		}
	}
	if err := q.sendSettings(cl, change, what, false); err != nil {
		return nil, err
	}
	if warnings := configcheck.Dynamic(t, slices.Sorted(maps.Keys(change.Set))); warnings != nil {
		return map[string][]string{"warnings": warnings}, nil
	}
	return nil, nil
}

// estimateTimeout limits each wait for the nodes while the records are counted that a change would delete.
const estimateTimeout = 5 * time.Second

// checkLoss fails if a change would delete records. If the change is also invalid, the error says that instead.
func (q *request) checkLoss(cl *kgo.Client, change deletion.Change, what string) error {
	if err := q.reserveForEstimate(change.Topic); err != nil {
		return err
	}
	loss := deletion.Estimate(q.Context(), kafkaclient.Cluster{Client: cl, Timeout: estimateTimeout}, change, clock.System().Now())
	if loss.IsNone() {
		return nil
	}
	if err := q.sendSettings(cl, change, what, true); err != nil {
		return err
	}
	return &Error{Message: fmt.Sprintf("This change %s. That can't be undone.", loss), Code: lossCode, status: http.StatusConflict}
}

// reserveForEstimate reserves the memory for the offsets and a few configs of a topic, or of all topics without a name.
func (q *request) reserveForEstimate(topic string) error {
	if topic != "" {
		return q.reserveForTopics(topic)
	}
	image := q.console.o.Admin().Image()
	return guard.Reserve(q.Context(), estimatedBytes*(image.TopicCount()+image.Partitions()))
}

func (q *request) sendSettings(cl *kgo.Client, change deletion.Change, what string, validateOnly bool) error {
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	text, err := change.Send(ctx, cl, validateOnly)
	return adminErr(what, err, text)
}
