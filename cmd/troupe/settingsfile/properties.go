package settingsfile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// startsWithProperty matches a text whose first line, after comments, is KEY=VALUE. No YAML file with settings is like that.
var startsWithProperty = lazyregexp.New(`^(?:[ \t]*(?:[#!].*)?\n)*[ \t]*[\w.-]+[ \t]*=`)

// settingsOfConfigs lists Kafka's configs that are settings here. Of two for the same setting the first one counts, as in Kafka.
var settingsOfConfigs = []struct{ config, setting string }{
	{"node.id", "node-id"}, {"broker.id", "node-id"}, {"broker.rack", "rack"}, {"log.dirs", "data"}, {"log.dir", "data"},
	{"listeners", "kafka"}, {"advertised.listeners", "kafka-advertise"},
}

// parseServerProperties converts Kafka's server.properties into settings.
func parseServerProperties(text string, overrides providers.Resolver) (File, error) {
	file := File{Values: map[string][]string{}}
	written, err := input.ParseProperties(text)
	if err != nil {
		return file, err
	}
	all := file.resolve(written, overrides)
	roles := input.Split(all["process.roles"], ",")
	if slices.Equal(roles, []string{"controller"}) {
		return file, errors.New("process.roles=controller: every node is a broker and a controller here; use the file of a broker")
	}
	file.NeedsSeeds = slices.Equal(roles, []string{"broker"}) || strings.Contains(all["controller.quorum.voters"], ",") ||
		strings.Contains(all["controller.quorum.bootstrap.servers"], ",") || all["zookeeper.connect"] != ""
	// If these were rejected like other unknown keys, people would remove the only sign that the node is one of several.
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(key, "zookeeper.") {
			delete(all, key)
			file.Notes = append(file.Notes, key+" is ignored: nodes find each other with --seeds")
		}
	}
	for _, same := range settingsOfConfigs {
		value := all[same.config]
		delete(all, same.config)
		switch {
		case value == "":
		case file.Values[same.setting] != nil:
			file.Notes = append(file.Notes, fmt.Sprintf("%s is ignored, as another key sets --%s", same.config, same.setting))
		default:
			if err := file.takeConfig(same.config, same.setting, value, input.Split(all["controller.listener.names"], ",")); err != nil {
				return file, errors.Join(err, errors.Join(file.Unresolved...))
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		file.Values["set"] = append(file.Values["set"], key+"="+strings.TrimSpace(written[key]))
	}
	return file, nil
}

// resolve returns the properties with those placeholders replaced that have a value.
func (f *File) resolve(written map[string]string, overrides providers.Resolver) map[string]string {
	resolver := providers.Resolver{Configs: maps.Clone(written), LookupEnv: overrides.LookupEnv}
	maps.Copy(resolver.Configs, overrides.Configs)
	all, errs := map[string]string{}, map[string]error{}
	for key, text := range written {
		value, err := resolver.Resolve(text)
		all[key], errs[key] = strings.TrimSpace(value), err
	}
	for _, same := range settingsOfConfigs {
		key, text := same.config, strings.TrimSpace(written[same.config])
		if err := providers.CheckDataStays(key, text); err != nil {
			all[key], errs[key] = text, err
		}
		if errs[key] != nil {
			f.Unresolved = append(f.Unresolved, fmt.Errorf("config %s: %w", key, errs[key]))
		}
	}
	return all
}

// takeConfig makes one of settingsOfConfigs a setting. The listeners of Kafka's controllers are left out: they would serve clients
// here, often without authentication.
func (f *File) takeConfig(config, setting, value string, controllers []string) error {
	f.Notes = append(f.Notes, fmt.Sprintf("%s is read as --%s", config, setting))
	if !strings.HasSuffix(config, "listeners") {
		f.Values[setting] = []string{value}
		return nil
	}
	addresses, err := ListenerAddresses(config, value)
	for _, address := range addresses {
		name, _, _ := strings.Cut(address, "=")
		if slices.ContainsFunc(controllers, func(c string) bool { return strings.EqualFold(c, name) }) {
			f.Notes = append(f.Notes, fmt.Sprintf("%s: the controller listener %s is left out; nodes use --peer", config, name))
		} else {
			f.Values[setting] = append(f.Values[setting], address)
		}
	}
	return err
}

// ListenerAddresses converts the value of listeners or advertised.listeners into texts NAME=HOST:PORT.
func ListenerAddresses(config, text string) (addresses []string, err error) {
	if key, ok := configs.Lookup(msg.BrokerResource, config); ok {
		if err := key.Parse(text); err != nil {
			return nil, err
		}
	}
	for address := range strings.SplitSeq(text, ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(address), "://")
		addresses = append(addresses, name+"="+address)
	}
	return addresses, nil
}
