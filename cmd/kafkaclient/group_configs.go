package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// GroupConfig is a config of a group. IsSet means that the value is the group's own, and no default.
type GroupConfig struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	IsSet bool   `json:"set"`
}

// ConfigsOfGroup returns all configs of a group, which need not exist.
func ConfigsOfGroup(ctx context.Context, cl kmsg.Requestor, group string) ([]GroupConfig, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
	response, err := q.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	all := []GroupConfig{}
	for _, r := range response.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, SayWhy(err, orEmpty(r.ErrorMessage))
		}
		for _, c := range r.Configs {
			all = append(all, GroupConfig{c.Name, orEmpty(c.Value), c.Source == kmsg.ConfigSourceGroupConfig})
		}
	}
	return all, nil
}

// OwnConfigsOfGroup returns the configs that were set for a group, by name.
func OwnConfigsOfGroup(ctx context.Context, cl kmsg.Requestor, group string) (map[string]string, error) {
	all, err := ConfigsOfGroup(ctx, cl, group)
	own := map[string]string{}
	for _, c := range all {
		if c.IsSet {
			own[c.Name] = c.Value
		}
	}
	return own, err
}

// AlterGroupConfigs sets and removes configs of a group: all of them, or none.
func AlterGroupConfigs(ctx context.Context, cl kmsg.Requestor, group string, set map[string]string, unset []string) error {
	type change = kmsg.IncrementalAlterConfigsRequestResourceConfig
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		resource.Configs = append(resource.Configs, change{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(set[name])})
	}
	for _, name := range unset {
		resource.Configs = append(resource.Configs, change{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)
	response, err := q.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, r := range response.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return SayWhy(err, orEmpty(r.ErrorMessage))
		}
	}
	return nil
}

// CopyGroupConfigs sets as many configs of a group as the cluster accepts. The error names the others.
func CopyGroupConfigs(ctx context.Context, cl kmsg.Requestor, group string, configs map[string]string) (failed error) {
	if len(configs) == 0 || len(configs) > 1 && AlterGroupConfigs(ctx, cl, group, configs, nil) == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if err := AlterGroupConfigs(ctx, cl, group, map[string]string{name: configs[name]}, nil); err != nil {
			failed = errors.Join(failed, fmt.Errorf("setting %s: %w", name, err))
		}
	}
	return failed
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
