package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/gateway/ops/configcheck"
)

func nodeSettings() []*pflag.Flag {
	return listedFlags(serve.Command(cli.Shell{}))
}

func configReference(t *testing.T, page *markdown) {
	page.block("# Configs")
	page.block("[Node settings](#node-settings) are Troupe's own. [Topic](#topic-configs), [group](#group-configs) and " +
		"[broker configs](#broker-configs)\nhave Kafka's names, types and defaults, unless a row states otherwise. Those that are " +
		"accepted and have no effect are listed apart,\nwith the reason.")
	page.block("## Node settings")
	page.block("Each is a flag of `troupe serve`, an environment variable, and a key of the YAML file, in this order of precedence.\n" +
		"The key is the flag's name.")
	var rows [][]string
	for _, f := range nodeSettings() {
		rows = append(rows, slices.Insert(flagRow(f), 1, asCode(cli.Variable(f.Name))))
	}
	page.table("flag | variable | default | meaning", rows)
	describeConfigs(t, page, msg.TopicResource, "Topic", "Set them with `troupe topic create` or `troupe topic alter`, and `--set`. "+
		"A topic without a value uses that of the broker config\nin the last column.")
	describeConfigs(t, page, msg.GroupResource, "Group", "Set them with Kafka's admin client or `kafka-configs.sh`. "+
		"A group without a value uses that of the broker config in the last column.")
	describeConfigs(t, page, msg.BrokerResource, "Broker", "Set them with `--set` when a node starts. The last column says whether "+
		"Kafka's admin client can change them while it runs: for\none node, for the whole cluster, or both.")
}

func describeConfigs(t *testing.T, page *markdown, resource msg.ResourceType, title, introduction string) {
	var effective, ignored [][]string
	for _, k := range configs.Keys(resource) {
		row := []string{asCode(k.Name), strings.ToLower(k.Type.String()), configDefault(resource, k)}
		if reason, ok := strings.CutPrefix(k.Effect, configcheck.NoEffect); ok {
			ignored = append(ignored, append(row, asProse(strings.ToUpper(reason[:1])+reason[1:])))
			continue
		}
		meaning, last := asProse(k.Doc), asCode(k.Synonym)
		if k.Effect != "" {
			meaning += " **In Troupe:** " + asProse(k.Effect)
		}
		if strings.Contains(k.Effect, "has no effect") {
			t.Errorf("%s: got the effect %q, want it to begin with %q", k.Name, k.Effect, configcheck.NoEffect)
		}
		if resource == msg.BrokerResource {
			last = dynamicScope(k)
		}
		effective = append(effective, append(row, meaning, last))
	}
	lastColumn := "broker config"
	if resource == msg.BrokerResource {
		lastColumn = "dynamic"
	}
	page.block("## %s configs", title)
	page.block("%s", introduction)
	page.table("config | type | default | meaning | "+lastColumn, effective)
	page.block("### %s configs without effect", title)
	page.table("config | type | default | why it has no effect", ignored)
}

// configDefault returns a config's default on a single node, and Kafka's if that differs.
func configDefault(resource msg.ResourceType, k *configs.Key) string {
	shown := func(value *string) string {
		switch {
		case value == nil:
			return "none"
		case *value == "":
			return "empty"
		}
		return asCode(*value)
	}
	if own, ok := configs.BrokerDefaults(1)[k.Name]; ok && resource == msg.BrokerResource && asCode(own) != shown(k.Default) {
		return asCode(own) + " (Kafka: " + shown(k.Default) + ")"
	}
	return shown(k.Default)
}

func dynamicScope(k *configs.Key) string {
	switch {
	case k.ReadOnly:
		return "no"
	case k.PerNode:
		return "node"
	case k.ClusterWide:
		return "cluster"
	}
	return "both"
}
