package auth

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

var (
	// securityPlugIn matches the configs whose classes decide who a client is, or what it may do.
	securityPlugIn = lazyregexp.New(`(authorizer\.class\.name|policy\.class\.name|security\.providers|` +
		`(principal\.builder|server\.callback\.handler|engine\.factory|jwt\.validator)\.class)$`)
	anyPlugIn = lazyregexp.New(`\.(class|class\.name|reporters)$`)
	// noConnections matches a limit of 0, also in a list of HOST:COUNT.
	noConnections = lazyregexp.New(`(^|:)\s*0\s*(,|$)`)
)

// Unenforced is a broker config that Kafka would act on, and a node would not. Its texts have no secrets.
type Unenforced struct {
	Key, Cause, Remedy string
	// Weakens is set if the node is less secure than Kafka for it. Such a config keeps a node from starting.
	Weakens bool
}

func (u Unenforced) String() string { return u.Key + ": " + u.Cause + ": " + u.Remedy }

// IsKafkaClass reports whether a Java class comes with Kafka. Its authorizers need no package.
func IsKafkaClass(class string) bool {
	return strings.HasPrefix(class, "org.apache.kafka.") || strings.HasPrefix(class, "kafka.security.") ||
		strings.HasSuffix(class, ".Krb5LoginModule") || class == "StandardAuthorizer" || class == "AclAuthorizer"
}

// FindUnenforced checks broker configs, for every way to start a node and for the doctor. The result is sorted by key.
func FindUnenforced(configs map[string]string) (all []Unenforced) {
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		value := strings.TrimSpace(configs[key])
		switch {
		case value == "":
		case securityPlugIn.MatchString(key) && hasCustomClass(value):
			remedy := "use Kafka's own authentication and ACLs"
			if key == "authorizer.class.name" {
				remedy = "use ACLs, with org.apache.kafka.metadata.authorizer.StandardAuthorizer"
			}
			all = append(all, Unenforced{key, fmt.Sprintf("there are no Java plug-ins, so %q does not protect the node", value),
				remedy, true})
		case anyPlugIn.MatchString(key) && hasCustomClass(value):
			all = append(all, Unenforced{key, fmt.Sprintf("there are no Java plug-ins, so %q is not run", value), "remove it", false})
		case strings.HasSuffix(key, "sasl.jaas.config") && hasCustomModule(value):
			all = append(all, Unenforced{key, "there are no Java plug-ins, so its login module is not run", "use one of Kafka's", false})
		case strings.HasPrefix(key, "listener.name.") && strings.HasSuffix(key, ".ssl.principal.mapping.rules"):
			all = append(all, Unenforced{key, "the rules are the same for all listeners here", "use ssl.principal.mapping.rules", true})
		case strings.HasPrefix(key, "max.connections.per.ip") && noConnections.MatchString(value):
			all = append(all, Unenforced{key, "a limit of 0 does not block any address here",
				"remove it, and use a firewall or ACLs with hosts", true})
		}
	}
	return all
}

func hasCustomClass(list string) bool {
	return slices.ContainsFunc(strings.Fields(strings.ReplaceAll(list, ",", " ")), func(class string) bool { return !IsKafkaClass(class) })
}

func hasCustomModule(jaas string) bool {
	module, err := ParseJAAS(jaas)
	return err == nil && module.Class != plainModule && !IsKafkaClass(module.Class)
}
