package serve

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
)

// shownSetting is a setting in force, and the source of its value.
type shownSetting struct {
	Name   string     `json:"name"`
	Value  string     `json:"value"`
	Source cli.Origin `json:"source"`
}

func ConfigCommand(s cli.Shell) *cobra.Command {
	var set settings
	var asJSON, all bool
	c := &cobra.Command{
		Use:   "config",
		Short: "Show the settings that serve would use, and where each value comes from",
		Long: "config reads the flags, the environment and the file as serve does, checks them, and prints the settings in force.\n" +
			"Kafka configs are listed as set.KEY: those that are set, or with --all every broker config with its default.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	set.declare(c.Flags())
	cli.JSONFlag(c, &asJSON)
	c.Flags().BoolVar(&all, "all", false, "list every Kafka broker config, not only those that are set")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := set.resolve(c.Flags(), s.Lookup); err != nil {
			return err
		}
		for _, note := range set.fileNotes {
			fmt.Fprintf(c.ErrOrStderr(), "%s: %s\n", set.file, note)
		}
		if _, err := checkVariables(c.Flags(), s.Variables); err != nil {
			return err
		}
		if _, err := set.node(io.Discard); err != nil {
			return cli.Misuse(err)
		}
		if _, err := parseMemoryLimit(set.memoryLimit); err != nil {
			return cli.Misuse(err)
		}
		if _, err := set.availableMemory(); err != nil {
			return cli.Misuse(err)
		}
		cli.PrintWarnings(c.ErrOrStderr(), set.warnings())
		shown := set.show(c, all)
		if asJSON {
			return cli.PrintJSON(c.OutOrStdout(), shown)
		}
		rows := [][]string{{"SETTING", "VALUE", "FROM"}}
		for _, one := range shown {
			rows = append(rows, []string{one.Name, one.Value, string(one.Source)})
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	return c
}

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
		for _, key := range cli.SortedKeys(s.kafkaConfig) {
			value := s.kafkaConfig[key]
			if k, ok := configs.Lookup(msg.BrokerResource, key); ok && k.Sensitive {
				value = configflag.Hidden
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
				one.Value = configflag.Hidden
			}
		}
		shown = append(shown, one)
	}
	return shown
}
