package deletion

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
)

// Change is a change of the configs of a topic, or else of one node, or else of the cluster.
type Change struct {
	Topic string
	Node  *int32
	Set   map[string]string
	Unset []string
}

// ConcernsRecords reports whether the change names a config that decides what is deleted.
func (c Change) ConcernsRecords() bool {
	return slices.ContainsFunc(c.keys(), func(key string) bool {
		_, set := c.Set[key]
		return set || slices.Contains(c.Unset, key)
	})
}

func (c Change) keys() []string {
	if c.Topic != "" {
		return topicKeys
	}
	return brokerKeys
}

// applied returns a topic's layers on a node after the change.
func (c Change) applied(node int32, l configs.Layers) configs.Layers {
	changed := func(old map[string]string) map[string]string {
		next := map[string]string{}
		maps.Copy(next, old)
		maps.Copy(next, c.Set)
		maps.DeleteFunc(next, func(key, _ string) bool { return slices.Contains(c.Unset, key) })
		return next
	}
	switch {
	case c.Topic != "":
		next := changed(l.Own)
		configs.AddKeyIndexDefaults(l.Own, next, false)
		l.Own = next
	case c.Node == nil:
		l.Cluster = changed(l.Cluster)
	case *c.Node == node:
		l.Node = changed(l.Node)
	}
	return l
}

// Send makes the change, or only validates it. If the cluster rejects it, message explains the error code.
func (c Change) Send(ctx context.Context, to kmsg.Requestor, validateOnly bool) (message string, _ error) {
	type config = kmsg.IncrementalAlterConfigsRequestResourceConfig
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	if c.Topic != "" {
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, c.Topic
	} else if c.Node != nil {
		resource.ResourceName = strconv.Itoa(int(*c.Node))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		resource.Configs = append(resource.Configs, config{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(c.Set[name])})
	}
	for _, name := range c.Unset {
		resource.Configs = append(resource.Configs, config{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	q := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly}
	q.Resources = append(q.Resources, resource)
	response, err := q.RequestWith(ctx, to)
	if err != nil {
		return "", err
	}
	for _, r := range response.Resources {
		if r.ErrorMessage != nil {
			message = *r.ErrorMessage
		}
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	return message, err
}
