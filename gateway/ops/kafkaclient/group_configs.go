package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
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

// ErrDropsJobs is part of the error of CopyGroupConfigs if a group has not got its dead-letter topic.
var ErrDropsJobs = errors.New("without its dead-letter topic, the group drops its failed jobs")

// CopyGroupConfigs gives a group that has the configs here as many of the wanted ones as the cluster accepts. The error names the
// others. With keepOwn, it changes none that is set.
func CopyGroupConfigs(ctx context.Context, cl kmsg.Requestor, group string, wanted, here map[string]string, keepOwn bool) (failed error) {
	changes, all := groupConfigChanges(wanted, here, keepOwn), map[string]string{}
	for _, set := range changes {
		maps.Copy(all, set)
	}
	if len(changes) > 1 && AlterGroupConfigs(ctx, cl, group, all, nil) == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		err := AlterGroupConfigs(ctx, cl, group, changes[name], nil)
		if name == configs.DeadLetterTopic && errors.Is(err, kerr.InvalidConfig) {
			// Beside a principal, even an empty one, Troupe accepts a topic that it lacks. The group then keeps its failed jobs.
			changes[name][configs.DeadLetterPrincipal] = wanted[configs.DeadLetterPrincipal]
			if AlterGroupConfigs(ctx, cl, group, changes[name], nil) == nil {
				continue
			}
		}
		if err != nil && name == configs.DeadLetterTopic && changes[name][name] != "" {
			failed = errors.Join(failed, fmt.Errorf("setting %s: %w; %w", name, err, ErrDropsJobs))
		} else if err != nil {
			failed = errors.Join(failed, fmt.Errorf("setting %s: %w", name, err))
		}
	}
	return failed
}

// groupConfigChanges returns, for each config that has to change, the configs to set in one request. What directs dead letters goes
// with its principal: alone, it would get the permissions of the client that copies it.
func groupConfigChanges(wanted, here map[string]string, keepOwn bool) map[string]map[string]string {
	changes, principal := map[string]map[string]string{}, wanted[configs.DeadLetterPrincipal]
	for name, value := range wanted {
		have, isSet := here[name]
		same := have == value && (name != configs.DeadLetterTopic || here[configs.DeadLetterPrincipal] == principal)
		if name == configs.DeadLetterPrincipal || isSet && (same || keepOwn) {
			continue
		}
		changes[name] = map[string]string{name: value}
		if principal != "" && configs.DirectsDeadLetters(name, value) {
			changes[name][configs.DeadLetterPrincipal] = principal
		}
	}
	return changes
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
