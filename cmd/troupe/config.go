package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
)

// shownSetting is a setting in force, and the source of its value.
type shownSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source origin `json:"source"`
}

func (s shell) config() *cobra.Command {
	var set settings
	var asJSON, all bool
	c := &cobra.Command{
		Use:   "config",
		Short: "Show the settings that serve would use, and where each value comes from",
		Long: "config reads the flags, the environment and the file as serve does, checks them, and prints the settings in force.\n" +
			"Kafka configs are listed as set.KEY: those that are set, or with --all every broker config with its default.",
		Args: arguments(cobra.NoArgs),
	}
	set.declare(c.Flags())
	jsonFlag(c, &asJSON)
	c.Flags().BoolVar(&all, "all", false, "list every Kafka broker config, not only those that are set")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := set.resolve(c.Flags(), s.lookup); err != nil {
			return err
		}
		for _, note := range set.fileNotes {
			fmt.Fprintf(c.ErrOrStderr(), "%s: %s\n", set.file, note)
		}
		if _, err := checkVariables(c.Flags(), s.variables); err != nil {
			return err
		}
		if _, err := set.node(io.Discard); err != nil {
			return misuse{err}
		}
		if _, err := parseMemoryLimit(set.memoryLimit); err != nil {
			return misuse{err}
		}
		if _, err := set.availableMemory(); err != nil {
			return misuse{err}
		}
		printWarnings(c.ErrOrStderr(), set.warnings())
		shown := set.show(c, all)
		if asJSON {
			return printJSON(c.OutOrStdout(), shown)
		}
		rows := [][]string{{"SETTING", "VALUE", "FROM"}}
		for _, one := range shown {
			rows = append(rows, []string{one.Name, one.Value, string(one.Source)})
		}
		return table(c.OutOrStdout(), rows)
	}
	return c
}

// hidden replaces the value of a password or key.
const hidden = redact.Hidden

// settingText formats a value as it can be given to the flag. Items of a list are separated by commas.
func settingText(v pflag.Value) string {
	if list, ok := v.(pflag.SliceValue); ok {
		return strings.Join(list.GetSlice(), ",")
	}
	return v.String()
}

// show returns the settings sorted by name, followed by the Kafka configs.
func (s *settings) show(c *cobra.Command, all bool) []shownSetting {
	shown := []shownSetting{}
	for _, name := range settingNames(c.Flags()) {
		if name != "set" {
			shown = append(shown, shownSetting{name, redact.URLs(settingText(c.Flags().Lookup(name).Value)), s.origins[name]})
		}
	}
	if !all {
		for _, key := range sortedKeys(s.kafkaConfig) {
			value := s.kafkaConfig[key]
			if k, ok := configs.Lookup(msg.BrokerResource, key); ok && k.Sensitive {
				value = hidden
			} else if ok {
				value = k.Redact(value)
			} else {
				value = redact.URLs(value)
			}
			shown = append(shown, shownSetting{"set." + key, value, s.origins["set."+key]})
		}
		return shown
	}
	replicas := 1
	if len(s.seeds) >= 3 { // the cluster has three nodes or more
		replicas = 3
	}
	layers := configs.Layers{Static: s.kafkaConfig, Defaults: configs.BrokerDefaults(replicas)}
	for _, v := range configs.Describe(msg.BrokerResource, layers) {
		one := shownSetting{"set." + v.Key.Name, "null", fromDefault}
		if v.Value != nil {
			one.Value = *v.Value
		}
		if from, ok := s.origins[one.Name]; ok {
			one.Source = from
			if v.Key.Sensitive {
				one.Value = hidden
			}
		}
		shown = append(shown, one)
	}
	return shown
}
