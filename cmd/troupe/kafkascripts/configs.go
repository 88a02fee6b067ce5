package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const configsFlags = "describe alter all entity-type= entity-name= entity-default topic= broker= group= user= client= add-config= " +
	"add-config-file= delete-config= broker-logger="

// resources has the type of each entity with configs, and the source of its own ones.
var resources = map[string]struct {
	kind kmsg.ConfigResourceType
	own  kmsg.ConfigSource
}{
	"topic":  {kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig},
	"broker": {kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig},
	"group":  {kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig},

	"broker-logger": {kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigSourceDynamicBrokerLoggerConfig},
}

// entity is what kafka-configs applies to. Without a name it is the default of its kind, or else all of that kind.
type entity struct {
	kind, name string
	isDefault  bool
}

func (c *call) readEntity() (e entity, err error) {
	kinds := []string{"topic", "broker", "group", "user", "client", "broker-logger"}
	if e.kind, err = c.oneOf(append(kinds, "entity-type")...); err != nil {
		return e, err
	}
	e.name, e.isDefault = c.text(e.kind), c.has("entity-default")
	if e.kind == "entity-type" {
		e.kind, e.name = strings.TrimSuffix(e.name, "s"), c.text("entity-name")
	}
	switch {
	case !slices.Contains(kinds, e.kind):
		return e, fmt.Errorf("%s is not a recognized entity type in Troupe: want %ss", c.text("entity-type"), strings.Join(kinds, "s, "))
	case e.isDefault && (e.name != "" || e.kind == "topic" || e.kind == "group"):
		return e, errors.New("--entity-default can't be used with a name, or with topics or groups")
	case c.has("alter") && e.name == "" && !e.isDefault:
		return e, failf("An entity name or default entity must be specified with --alter")
	}
	return e, c.onlyWith("entity-type", "entity-name")
}

func (c *call) configs(ctx context.Context) error {
	action, err := c.oneOf("describe", "alter")
	e, invalid := c.readEntity()
	if err := cmp.Or(err, invalid, c.onlyWith("alter", "add-config", "add-config-file", "delete-config")); err != nil {
		return err
	}
	if action == "alter" {
		return c.alterEntity(ctx, e)
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	resource, ok := resources[e.kind]
	if !ok {
		return c.describeClients(ctx, e)
	}
	if e.name != "" || e.isDefault {
		return c.describeConfigs(ctx, e)
	}
	all, err := (&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(resource.kind)}}).RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	for _, r := range all.ConfigResources {
		err = cmp.Or(err, c.describeConfigs(ctx, entity{kind: e.kind, name: r.Name}))
	}
	return cmp.Or(err, kerr.ErrorForCode(all.ErrorCode))
}

var configPair = lazyregexp.New(`^\s*([^=,\s]+)\s*=\s*(?:\[(.*?)]|([^,]*?))\s*(?:,|$)`)

// parseConfigs adds those of KEY=VALUE,KEY=[VALUE,VALUE] to a map.
func parseConfigs(text string, to map[string]string) error {
	for text != "" {
		pair := configPair.FindStringSubmatch(text)
		if pair == nil {
			return failf(`Invalid entity config: all configs to be added must be in the format "key=val" or "key=[val1,val2]".`)
		}
		to[pair[1]], text = pair[2]+pair[3], text[len(pair[0]):]
	}
	return nil
}

func (c *call) alterEntity(ctx context.Context, e entity) error {
	set, err := c.readProperties("add-config-file", "")
	if err != nil {
		return err
	}
	if err := parseConfigs(c.text("add-config"), set); err != nil {
		return err
	}
	changes := map[string]*string{} // nil deletes
	for _, key := range input.Split(strings.Join(c.values["delete-config"], ","), ",") {
		changes[key] = nil
	}
	for key, value := range set {
		changes[key] = &value
	}
	if len(changes) == 0 {
		return failf("At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter")
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	alter := c.alterClient
	if _, ok := resources[e.kind]; ok {
		alter = c.alterConfigs
	}
	switch err := alter(ctx, e, changes); {
	case err != nil:
		return err
	case e.isDefault:
		c.printf("Completed updating default config for %ss in the cluster.\n", e.kind)
	default:
		c.printf("Completed updating config for %s %s.\n", e.kind, e.name)
	}
	return nil
}

// checkDeleted rejects the deletion of a config that neither this program nor the cluster knows. The cluster would report success.
func (c *call) checkDeleted(ctx context.Context, e entity, changes map[string]*string) error {
	deleted := slices.DeleteFunc(slices.Sorted(maps.Keys(changes)), func(key string) bool { return changes[key] != nil })
	if len(deleted) == 0 || e.kind == "broker-logger" {
		return nil
	}
	r, err := c.fetchConfigs(ctx, e)
	if err != nil || r.ErrorCode != 0 { // the change gets the same error
		return err
	}
	var unknown, absent []string
	for _, key := range deleted {
		_, known := configs.Lookup(msg.ResourceType(resources[e.kind].kind), key)
		i := slices.IndexFunc(r.Configs, func(config kmsg.DescribeConfigsResponseResourceConfig) bool { return config.Name == key })
		switch {
		case i < 0 && !known:
			unknown = append(unknown, key)
		case i < 0 || r.Configs[i].Source != resources[e.kind].own && !e.isDefault:
			absent = append(absent, key)
		}
	}
	if unknown != nil {
		return failf("Invalid config(s): %s", strings.Join(unknown, ","))
	}
	c.warnOfAbsent(absent)
	return nil
}

func (c *call) warnOfAbsent(keys []string) {
	for _, key := range keys {
		fmt.Fprintf(c.Err, "WARN nothing to delete: %s is not set\n", key)
	}
}

func (c *call) alterConfigs(ctx context.Context, e entity, changes map[string]*string) error {
	if err := c.checkDeleted(ctx, e, changes); err != nil {
		return err
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: resources[e.kind].kind, ResourceName: e.name}
	for key, value := range changes {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: value}
		if value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, change)
	}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	for _, r := range response.Resources {
		err = cmp.Or(err, responseError(r.ErrorCode, r.ErrorMessage))
	}
	if ofOneNode := strings.HasPrefix(e.kind, "broker") && e.name != ""; err == nil && !ofOneNode {
		propagation.AwaitConfigs(ctx, c.client, resource.ResourceType, e.name)
	}
	return err
}

func (c *call) fetchConfigs(ctx context.Context, e entity) (r kmsg.DescribeConfigsResponseResource, _ error) {
	request := kmsg.DescribeConfigsRequest{
		Resources:       []kmsg.DescribeConfigsRequestResource{{ResourceType: resources[e.kind].kind, ResourceName: e.name}},
		IncludeSynonyms: true,
	}
	response, err := request.RequestWith(ctx, c.client)
	if err != nil || len(response.Resources) == 0 {
		return r, cmp.Or(err, errors.New("the response has no configs"))
	}
	return response.Resources[0], nil
}

func (c *call) describeConfigs(ctx context.Context, e entity) error {
	r, err := c.fetchConfigs(ctx, e)
	if err != nil {
		return err
	}
	switch err := kerr.ErrorForCode(r.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition) && !c.has("all"):
		c.printf("The topic '%s' doesn't exist and doesn't have dynamic config.\n", e.name)
	case err != nil:
		return brokerError(err, textOr(r.ErrorMessage, ""))
	case e.isDefault:
		c.printf("Default configs for brokers in the cluster are:\n")
	case c.has("all"):
		c.printf("All configs for %s %s are:\n", e.kind, e.name)
	default:
		c.printf("Dynamic configs for %s %s are:\n", e.kind, e.name)
	}
	for _, config := range r.Configs {
		if config.Source != resources[e.kind].own && !c.has("all") && !e.isDefault {
			continue
		}
		var synonyms []string
		for _, s := range config.ConfigSynonyms {
			if e.isDefault && s.Source != config.Source {
				continue
			}
			source := s.Source.String()
			if s.Source == kmsg.ConfigSourceGroupConfig {
				source = "DYNAMIC_GROUP_CONFIG"
			}
			synonyms = append(synonyms, source+":"+s.Name+"="+textOr(s.Value, "null"))
		}
		c.printf("  %s=%s sensitive=%t synonyms={%s}\n", config.Name, textOr(config.Value, "null"), config.IsSensitive,
			strings.Join(synonyms, ", "))
	}
	return nil
}
