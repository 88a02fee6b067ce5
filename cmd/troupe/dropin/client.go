package dropin

import (
	"fmt"

	"github.com/troupe/troupe/gateway/auth"
)

// clientOptions are the variables with the JVM options of Kafka's client scripts. Later ones override earlier ones.
var clientOptions = []string{
	"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
	"KAFKA_OPTS", "_JAVA_OPTIONS",
}

// ClientJAAS returns the credentials that Kafka's scripts would take from the JAAS file, in the format of sasl.jaas.config. It returns ""
// if no such file is named.
func (c Container) ClientJAAS() (string, error) {
	path := ""
	for _, name := range clientOptions {
		for _, found := range jaasOption.FindAllStringSubmatch(c.Env[name], -1) {
			path = c.findBitnamiOriginal(found[1])
		}
	}
	if path == "" {
		return "", nil
	}
	sections, err := readJAASSections(path, func(section string) bool { return section == "KafkaClient" })
	if err != nil {
		return "", err
	}
	// Kafka takes the credentials from any module, whatever the mechanism.
	for _, text := range sections["KafkaClient"] {
		module, err := auth.ParseJAAS(text)
		if err != nil {
			return "", fmt.Errorf("invalid JAAS file %s: %w", path, err)
		}
		if module.Options["username"] != "" {
			return text, nil
		}
	}
	return "", fmt.Errorf("the JAAS file %s has no section KafkaClient with a username: add one, or set sasl.jaas.config", path)
}
