package dropin

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/node/declared"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// Container is what a Kafka container was given.
type Container struct {
	Env map[string]string
	// Args are those of kafka-server-start: [FILE] [--override KEY=VALUE]…
	Args []string
	// Root is the directory that has the image's files.
	Root string
	// Overrides are the configs of TROUPE_SET, which may list config providers.
	Overrides map[string]string
}

// Plan is what the container runs.
type Plan struct {
	// Settings has the texts for the flags of serve.
	Settings map[string][]string
	// Users has the SCRAM users by name. UsersUnread is set if there are variables for users, but no listener that needs them.
	Users       map[string]declared.User
	UsersUnread bool
	// Certificates are those for TLS between nodes, if they come from Kafka's configs.
	Certificates *certificates.Files
	// Topics are created at each start, unless they exist.
	Topics []msg.NewTopic
	// Controller is set if the container is only a controller, and Broker if it is only a broker.
	Controller *Controller
	Broker     *Broker
	// Ignored names the variables and properties without effect. Warnings are other differences from Kafka.
	Ignored, Warnings []string
}

// translation is a Plan in the making.
type translation struct {
	Container
	Plan
	// properties are Kafka's that no step has taken yet, and origins the variables that have set them.
	properties, origins map[string]string
	resolver            providers.Resolver
	bitnami             bool
	id                  int32
	roles               []string
	clients             []listener
	// controller has no address if the container is only a broker. replication is the listener between brokers.
	controller, replication listener
}

// Translate returns the plan for a container. It changes no file.
func Translate(c Container) (Plan, error) {
	t := &translation{
		Container: c, Plan: Plan{Settings: map[string][]string{}, Users: map[string]declared.User{}},
		properties: map[string]string{}, origins: map[string]string{},
	}
	for _, step := range []func() error{
		t.readProperties, t.resolvePlaceholders, t.takeIdentity, t.takeDirectories, t.takeListeners, t.takeTLS, t.takeSASL,
		t.restrictAnonymous, t.takeTopics, t.takeQuorum, t.takeConfigs,
	} {
		if err := step(); err != nil {
			return Plan{}, err
		}
	}
	t.Ignored = slices.Compact(slices.Sorted(slices.Values(t.Ignored)))
	return t.Plan, nil
}

// ReadyLine has the texts that Testcontainers and scripts await in Kafka's log.
func ReadyLine(id int32) string {
	return fmt.Sprintf("Troupe is ready; in Kafka's words: Transitioning from RECOVERY to RUNNING. Kafka Server started. "+
		"[KafkaServer id=%d] started (kafka.server.KafkaServer)", id)
}

// take removes a property and returns its value.
func (t *translation) take(key string) string {
	value := t.properties[key]
	delete(t.properties, key)
	return value
}

func (t *translation) setDefault(key, value string) {
	if t.properties[key] == "" && value != "" {
		t.properties[key] = value
	}
}

// name returns how the user has set a property, or would set it.
func (t *translation) name(key string) string {
	prefix := plainPrefix
	if t.bitnami {
		prefix = bitnamiPrefix
	}
	return cmp.Or(t.origins[key], prefix+strings.ToUpper(strings.ReplaceAll(key, ".", "_")))
}

func (t *translation) set(flag string, values ...string) { t.Settings[flag] = values }

func (t *translation) warn(format string, args ...any) {
	t.Warnings = append(t.Warnings, fmt.Sprintf(format, args...))
}

// find returns the first of the image's paths that exists, or "". One that can't be accessed counts, so that reading it fails.
func (c Container) find(paths ...string) string {
	for _, path := range paths {
		path = filepath.Join(c.Root, path)
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			return path
		}
	}
	return ""
}

// findBitnamiConfig is find for a file in one of Bitnami's directories for configs.
func (c Container) findBitnamiConfig(name string) string {
	return c.find("/bitnami/kafka/config/"+name, "/opt/bitnami/kafka/config/"+name)
}

// findBitnamiOriginal returns the mounted file that Bitnami's image would have copied to a path, or else that path.
func (c Container) findBitnamiOriginal(path string) string {
	if name, ok := strings.CutPrefix(path, "/opt/bitnami/kafka/config/"); ok {
		return cmp.Or(c.findBitnamiConfig(name), path)
	}
	return path
}
