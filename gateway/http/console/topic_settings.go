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

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// Setting is a config of a topic, as Kafka's DescribeConfigs answers it.
type Setting struct {
	Name string `json:"name"`
	// Value is nil if it is not set, or secret.
	Value     *string `json:"value"`
	Source    string  `json:"source"`
	Type      string  `json:"type"`
	Text      string  `json:"text"`
	ReadOnly  bool    `json:"read_only,omitempty"`
	Sensitive bool    `json:"sensitive,omitempty"`
	// Own reports that the topic has a value of its own. Otherwise is the value without that, and OtherwiseSource where it comes from.
	Own             bool    `json:"own"`
	Otherwise       *string `json:"otherwise"`
	OtherwiseSource string  `json:"otherwise_source"`
}

func listSettings(q *request) (any, error) {
	name := q.PathValue("topic")
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.IncludeSynonyms, ask.IncludeDocumentation = true, true
	one := kmsg.NewDescribeConfigsRequestResource()
	one.ResourceType, one.ResourceName = kmsg.ConfigResourceTypeTopic, name
	ask.Resources = append(ask.Resources, one)
	answer, err := ask.RequestWith(q.Context(), cl)
	if err != nil {
		return nil, adminErr("reading the settings of "+name, err, "")
	}
	list := []Setting{}
	for _, r := range answer.Resources {
		text := ""
		if r.ErrorMessage != nil {
			text = *r.ErrorMessage
		}
		if err := adminErr("reading the settings of "+name, kerr.ErrorForCode(r.ErrorCode), text); err != nil {
			return nil, err
		}
		for i := range r.Configs {
			list = append(list, newSetting(&r.Configs[i]))
		}
	}
	slices.SortFunc(list, func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

func newSetting(c *kmsg.DescribeConfigsResponseResourceConfig) Setting {
	s := Setting{
		Name: c.Name, Value: c.Value, Source: c.Source.String(), Type: c.ConfigType.String(), ReadOnly: c.ReadOnly,
		Sensitive: c.IsSensitive, Own: c.Source == kmsg.ConfigSourceDynamicTopicConfig,
		OtherwiseSource: kmsg.ConfigSourceDefaultConfig.String(),
	}
	if c.Documentation != nil {
		s.Text = *c.Documentation
	}
	if !s.Own {
		s.Otherwise, s.OtherwiseSource = s.Value, s.Source
		return s
	}
	for _, level := range c.ConfigSynonyms { // the first one counts
		if level.Source == kmsg.ConfigSourceDynamicTopicConfig {
			continue
		}
		if s.Otherwise, s.OtherwiseSource = level.Value, level.Source.String(); level.Value != nil && !sameUnit(c.Name, level.Name) {
			text := level.Name + "=" + *level.Value
			s.Otherwise = &text
		}
		return s
	}
	// Kafka does not list a default that belongs to a config with another unit.
	if key, known := configs.Lookup(msg.TopicResource, c.Name); known {
		s.Otherwise = key.Default
	}
	return s
}

// sameUnit reports whether two configs hold a value in the same unit: log.retention.hours stands for retention.ms, too.
func sameUnit(a, b string) bool {
	return !strings.HasSuffix(a, ".ms") || strings.HasSuffix(b, ".ms")
}

// changeSettings sets configs of a topic. Those with null get the value that topics have without one of their own.
func changeSettings(q *request) (any, error) {
	name := q.PathValue("topic")
	if err := q.require(rights.AlterTopicConfigs, name); err != nil {
		return nil, err
	}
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
	for _, key := range slices.Sorted(maps.Keys(to)) {
		one := kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: to[key]}
		if one.Value == nil {
			one.Op = kadm.DeleteConfig
		}
		changes = append(changes, one)
	}
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	changed, err := admin.AlterTopicConfigs(ctx, changes, name)
	if err != nil {
		return nil, adminErr("changing "+name, err, "")
	}
	for _, c := range changed {
		if err := adminErr("changing "+name, c.Err, c.ErrMessage); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
