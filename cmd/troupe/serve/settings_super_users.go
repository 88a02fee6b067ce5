package serve

import (
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// useSuperUsers makes --super-users Kafka's config super.users. Names without a type are users.
func (s *settings) useSuperUsers() error {
	if s.superUsers == "" {
		return nil
	}
	var all []string
	for _, name := range input.Split(s.superUsers, ";") {
		if strings.Contains(name, ",") && !strings.Contains(name, "=") { // only names from certificates have commas
			return cli.Misusef("super-users %s: separate the names by semicolons", name)
		}
		if !strings.Contains(name, ":") {
			name = "User:" + name
		}
		all = append(all, name)
	}
	const config = "super.users"
	text := strings.Join(all, ";")
	if given, ok := s.kafkaConfig[config]; ok && given != text {
		return cli.Misusef("super-users (from %s) contradicts the config %s=%s: remove one of them", s.origins["super-users"], config,
			given)
	}
	s.kafkaConfig[config], s.origins["set."+config] = text, s.origins["super-users"]
	return nil
}
