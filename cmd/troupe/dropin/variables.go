package dropin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/input"
)

const (
	plainPrefix   = "KAFKA_"
	bitnamiPrefix = "KAFKA_CFG_"
)

var (
	separators = strings.NewReplacer("___", "-", "__", "_", "_", ".")
	// ofKubernetes matches the variables for a service whose name begins with kafka.
	ofKubernetes = lazyregexp.New(`_SERVICE_(HOST$|PORT)|_PORT_\d+_(TCP|UDP)`)
	// ofImages matches the images' variables that are no properties.
	ofImages = lazyregexp.New(`^(CONFLUENT_|JMX_|JAVA_|BITNAMI_|(CLUSTER_ID|EXTRA_ARGS|ALLOW_PLAINTEXT_LISTENER)$)`)
	// jvmSecurity matches the options with which a JVM accepts fewer connections.
	jvmSecurity = lazyregexp.New(`-D(jdk\.tls\.[\w.]+|java\.security\.properties|com\.sun\.net\.ssl\.checkRevocation)`)
)

// IsVariable reports whether Kafka's images would read an environment variable as a property.
func IsVariable(name string) bool {
	return strings.HasPrefix(name, plainPrefix) && !ofKubernetes.MatchString(name)
}

// readProperties reads all sources. Later ones override earlier ones, as in the image that each belongs to.
func (t *translation) readProperties() error {
	if t.Env["TROUPE_CONFIG"] != "" {
		return errors.New("TROUPE_CONFIG can't be combined with Kafka's settings: use other TROUPE_ variables, or run `troupe serve`")
	}
	t.bitnami = t.isBitnami()
	if err := t.readFiles(t.findApacheConfig()); err != nil {
		return err
	}
	if err := t.readVariables(); err != nil {
		return err
	}
	args, files := t.Args, []string{t.find("/etc/kafka/kafka.properties"), t.findBitnamiConfig("server.properties")}
	if t.hasFileArgument() {
		args, files = args[1:], args[:1]
	}
	if err := t.readFiles(files...); err != nil {
		return err
	}
	for ; len(args) > 0; args = args[2:] {
		if args[0] != "--override" || len(args) == 1 || !strings.Contains(args[1], "=") {
			name, _, _ := strings.Cut(args[0], "=")
			return fmt.Errorf("invalid argument %s: want [FILE] [--override KEY=VALUE]…", name)
		}
		key, value, _ := strings.Cut(args[1], "=")
		t.put(key, value, key)
	}
	return nil
}

func (t *translation) hasFileArgument() bool {
	return len(t.Args) > 0 && !strings.HasPrefix(t.Args[0], "-")
}

// findApacheConfig returns the file that variables override, or "". The default files count only if nothing else describes the broker.
func (t *translation) findApacheConfig() string {
	const shared = "/mnt/shared/config/server.properties"
	if t.hasFileArgument() || t.Env["KAFKA_PROCESS_ROLES"] != "" {
		return t.find(shared)
	}
	return t.find(shared, "/etc/kafka/docker/server.properties", "/opt/kafka/config/server.properties")
}

// isBitnami reports whether the container was written for Bitnami's image, whose defaults differ. Files for other images often have
// stray variables of Bitnami's, so only those count that a broker can't do without.
func (t *translation) isBitnami() bool {
	needed := []string{"PROCESS_ROLES", "ZOOKEEPER_CONNECT", "LISTENERS", "ADVERTISED_LISTENERS"}
	return t.hasMount(bitnamiMount) || slices.ContainsFunc(needed, func(name string) bool { return t.Env[bitnamiPrefix+name] != "" })
}

func (t *translation) readVariables() error {
	for _, name := range slices.Sorted(maps.Keys(t.Env)) {
		value := t.Env[name]
		if option := jvmSecurity.FindString(value); option != "" {
			return fmt.Errorf("%s: %s restricts TLS in a JVM, and would have no effect here: remove it, and use %s and %s", name, option,
				t.name("ssl.enabled.protocols"), t.name("ssl.cipher.suites"))
		}
		if ofImages.MatchString(name) {
			t.Ignored = append(t.Ignored, name)
		}
		if !IsVariable(name) || strings.HasPrefix(value, "tcp://") {
			continue
		}
		rest, ofBitnami := strings.CutPrefix(strings.TrimPrefix(name, plainPrefix), "CFG_")
		if t.Env[plainPrefix+rest] != "" && t.Env[bitnamiPrefix+rest] != "" && ofBitnami != t.bitnami {
			t.Ignored = append(t.Ignored, name)
			continue
		}
		// The images copy variables into a file of properties, in which backslashes escape.
		if p, _ := input.ParseProperties("value=" + value); len(p) == 1 {
			value = p["value"]
		}
		t.put(separators.Replace(strings.ToLower(rest)), value, name)
	}
	return nil
}

// readFiles reads files of properties. It skips empty paths.
func (t *translation) readFiles(paths ...string) error {
	for _, path := range paths {
		if path == "" {
			continue
		}
		text, err := input.ReadAnyTextFile(path)
		if err != nil {
			return err
		}
		all, err := input.ParseProperties(text)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		for key, value := range all {
			t.put(key, value, key)
		}
	}
	return nil
}

// put sets a property, unless the value is empty.
func (t *translation) put(key, value, origin string) {
	if value = strings.TrimSpace(value); value != "" {
		t.properties[key], t.origins[key] = value, origin
	}
}
