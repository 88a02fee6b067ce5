package configflag

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Values returns the configs that have a value.
func Values(c kadm.ResourceConfig) map[string]string {
	values := map[string]string{}
	for _, one := range c.Configs {
		if one.Value != nil {
			values[one.Key] = *one.Value
		}
	}
	return values
}

// Hidden replaces the value of a password or key.
const Hidden = redact.Hidden

// IsDescribed reports whether a node has a config, which may be newer than this program.
func IsDescribed(described kafkaclient.Configs, key string) bool {
	return slices.ContainsFunc(described.List, func(c kafkaclient.Config) bool { return c.Name == key })
}

// SimilarTopicConfigs returns the topic configs that begin with a name, or else the one that it misspells.
func SimilarTopicConfigs(name string) (similar []string) {
	var names []string
	for _, key := range configs.Keys(msg.TopicResource) {
		names = append(names, key.Name)
		if strings.HasPrefix(key.Name, name+".") {
			similar = append(similar, key.Name)
		}
	}
	if near := input.Nearest(name, names, 2); len(similar) == 0 && near != "" && near != name {
		return []string{near}
	}
	return similar
}
