package clientconfig

import "strings"

var escapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

// FromProperties is Read for properties from several sources. If they ask for SASL without credentials, staticJAAS is called for a
// default of sasl.jaas.config.
func FromProperties(all map[string]string, staticJAAS func() (string, error)) (*Config, error) {
	var text strings.Builder
	for key, value := range all {
		text.WriteString(escapes.Replace(key+"="+value) + "\n")
	}
	return parseWith(text.String(), func(c *Config, get func(...string) string) error {
		if err := c.readLogin(get); err != nil || c.User != "" || c.TokenFile != "" || get("sasl.jaas.config") != "" {
			return err
		}
		jaas, err := staticJAAS()
		if err != nil {
			return err
		}
		return c.readModule(jaas)
	})
}
