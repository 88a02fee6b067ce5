package serve

import (
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/auth"
)

// useSuperUsers makes --super-users Kafka's config super.users. Names without a type are users.
func (s *settings) useSuperUsers() error {
	if s.superUsers == "" {
		return nil
	}
	const config = "super.users"
	var all []string
	for _, name := range input.Split(s.superUsers, ";") {
		if strings.Contains(name, ",") && !strings.Contains(name, "=") { // only names from certificates have commas
			return cli.Misusef("super-users %s: separate the names by semicolons", name)
		}
		if !strings.Contains(name, ":") {
			name = "User:" + name
		}
		// Kafka's config only gets a warning, since files that Kafka has accepted must keep working.
		if reasons := auth.UnmatchableSuperUsers(map[string]string{config: name}); reasons != nil {
			return cli.Misusef("super-users: %s", reasons[0])
		}
		all = append(all, name)
	}
	text := strings.Join(all, ";")
	if given, ok := s.kafkaConfig[config]; ok && given != text {
		return cli.Misusef("super-users (from %s) contradicts the config %s=%s: remove one of them", s.origins["super-users"], config,
			given)
	}
	s.kafkaConfig[config], s.origins["set."+config] = text, s.origins["super-users"]
	return nil
}
