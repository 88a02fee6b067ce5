package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// startsWithProperty matches a text whose first line, after comments, is KEY=VALUE. No YAML file with settings is like that.
var startsWithProperty = regexp.MustCompile(`^(?:[ \t]*(?:[#!].*)?\n)*[ \t]*[\w.-]+[ \t]*=`)

// settingsOfConfigs lists Kafka's configs that are settings here. Of two for the same setting the first one counts, as in Kafka.
var settingsOfConfigs = []struct{ config, setting string }{
	{"node.id", "node-id"}, {"broker.id", "node-id"}, {"broker.rack", "rack"}, {"log.dirs", "data"}, {"log.dir", "data"},
	{"listeners", "kafka"}, {"advertised.listeners", "kafka-advertise"},
}

// parseServerProperties converts Kafka's server.properties into settings.
func parseServerProperties(text string) (settingsFile, error) {
	file := settingsFile{values: map[string][]string{}}
	all, err := parseProperties(text)
	if err != nil {
		return file, err
	}
	for key, value := range all {
		all[key] = strings.TrimSpace(value)
	}
	roles := split(all["process.roles"], ",")
	if slices.Equal(roles, []string{"controller"}) {
		return file, errors.New("process.roles=controller: every node is a broker and a controller here; use the file of a broker")
	}
	file.needsSeeds = slices.Equal(roles, []string{"broker"}) || strings.Contains(all["controller.quorum.voters"], ",") ||
		strings.Contains(all["controller.quorum.bootstrap.servers"], ",") || all["zookeeper.connect"] != ""
	// If these were rejected like other unknown keys, people would remove the only sign that the node is one of several.
	for _, key := range sortedKeys(all) {
		if strings.HasPrefix(key, "zookeeper.") {
			delete(all, key)
			file.notes = append(file.notes, key+" is ignored: nodes find each other with --seeds")
		}
	}
	for _, same := range settingsOfConfigs {
		value := all[same.config]
		delete(all, same.config)
		switch {
		case value == "":
		case file.values[same.setting] != nil:
			file.notes = append(file.notes, fmt.Sprintf("%s is ignored, as another key sets --%s", same.config, same.setting))
		default:
			if err := file.takeConfig(same.config, same.setting, value, split(all["controller.listener.names"], ",")); err != nil {
				return file, err
			}
		}
	}
	file.values["set"] = pairs(all)
	return file, nil
}

// takeConfig makes one of settingsOfConfigs a setting. The listeners of Kafka's controllers are left out: they would serve clients
// here, often without authentication.
func (f *settingsFile) takeConfig(config, setting, value string, controllers []string) error {
	f.notes = append(f.notes, fmt.Sprintf("%s is read as --%s", config, setting))
	if !strings.HasSuffix(config, "listeners") {
		f.values[setting] = []string{value}
		return nil
	}
	addresses, err := listenerAddresses(config, value)
	for _, address := range addresses {
		name, _ := named(address)
		if slices.ContainsFunc(controllers, func(c string) bool { return strings.EqualFold(c, name) }) {
			f.notes = append(f.notes, fmt.Sprintf("%s: the controller listener %s is left out; nodes use --peer", config, name))
		} else {
			f.values[setting] = append(f.values[setting], address)
		}
	}
	return err
}
