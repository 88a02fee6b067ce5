package console

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/configcheck"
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
	alter := func(ctx context.Context, admin *kadm.Client, changes []kadm.AlterConfig) (kadm.AlterConfigsResponses, error) {
		return admin.AlterTopicConfigs(ctx, changes, name)
	}
	return q.alterSettings(msg.TopicResource, "changing "+name, alter)
}

// alterSettings sets the configs in the body, and resets those with null. The response has a body only if a config has no effect.
func (q *request) alterSettings(t msg.ResourceType, what string,
	alter func(context.Context, *kadm.Client, []kadm.AlterConfig) (kadm.AlterConfigsResponses, error)) (any, error) {
	var to map[string]*string
	if err := q.decode(&to); err != nil {
		return nil, err
	}
	if len(to) == 0 {
		return nil, errNoChange
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	var changes []kadm.AlterConfig
	var set []string
	for _, key := range slices.Sorted(maps.Keys(to)) {
		one := kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: to[key]}
		if one.Value == nil {
			one.Op = kadm.DeleteConfig
		} else {
			set = append(set, key)
		}
		changes = append(changes, one)
	}
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	changed, err := alter(ctx, admin, changes)
	if err != nil {
		return nil, adminErr(what, err, "")
	}
	for _, c := range changed {
		if err := adminErr(what, c.Err, c.ErrMessage); err != nil {
			return nil, err
		}
	}
	if warnings := configcheck.Dynamic(t, set); warnings != nil {
		return map[string][]string{"warnings": warnings}, nil
	}
	return nil, nil
}
