package clientconfig

import "strings"

var escapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

// FromProperties is Read for properties from several sources.
func FromProperties(all map[string]string) (*Config, error) {
	var text strings.Builder
	for key, value := range all {
		text.WriteString(escapes.Replace(key+"="+value) + "\n")
	}
	return parse(text.String())
}
