package controller

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// checkDeadLetters rejects a group's dead-letter topic that does not accept dead letters.
func (r *round) checkDeadLetters(t msg.ResourceType, key, value string) error {
	if t != msg.GroupResource || key != configs.DeadLetterTopic || strings.TrimSpace(value) == "" {
		return nil
	}
	image, topic := r.image(), strings.TrimSpace(value)
	_, exists := image.Topic(topic)
	if err := r.node.CheckDeadLetterTopic(image, topic, !exists); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "invalid %s: %v", key, err)
	}
	return nil
}

// copiesDeadLetterTopic reports whether a request copies a group's dead-letter topic from elsewhere, which it shows by sending the
// principal along. That topic need not be usable yet: without the config the group would drop its failed jobs, and with it they wait.
func copiesDeadLetterTopic(a *msg.AlteredResource) bool {
	sets := func(name string) bool {
		return slices.ContainsFunc(a.Ops, func(op msg.ConfigOp) bool { return op.Kind == msg.ConfigSet && op.Name == name })
	}
	return a.Type == msg.GroupResource && sets(configs.DeadLetterTopic) && sets(configs.DeadLetterPrincipal)
}

// setDeadLetterPrincipal records in a group's new overrides who directs its dead letters. by is msg.AlterConfigs.By.
func setDeadLetterPrincipal(a *msg.AlteredResource, by string, before, after map[string]string) error {
	const topic, copies, key = configs.DeadLetterTopic, configs.DeadLetterCopies, configs.DeadLetterPrincipal
	if a.Type != msg.GroupResource {
		return nil
	}
	names := func(name string) bool {
		return slices.ContainsFunc(a.Ops, func(op msg.ConfigOp) bool { return op.Name == name })
	}
	redirects := func(name string) bool {
		return after[name] != before[name] && configs.DirectsDeadLetters(name, after[name])
	}
	// Copies of a group send the source's principal along, with any permissions. Alone, it is what the client wants.
	principal, alone := after[key], names(key) && !names(topic) && !names(copies)
	switch {
	case configs.TopicNamedBy(after[topic]) == "":
		if alone && principal != "" {
			return msg.Errorf(kerr.InvalidConfig, "%s has no effect without %s: set both", key, topic)
		}
		principal = ""
	case by == "":
		if names(topic) && !names(key) { // who only enables copies has not approved a topic that somebody else chose
			principal = ""
		}
	case alone && principal != before[key] && !isShortFor(principal, by):
		return msg.Errorf(kerr.ClusterAuthorizationFailed,
			"invalid %s: got %.255q, want your own, %.255q; another one needs Alter on the cluster", key, principal, by)
	case redirects(topic) || redirects(copies) || names(key) && principal != before[key]:
		principal = by
	default: // a setup that runs again changes nothing
		principal = before[key]
	}
	after[key] = principal
	if principal == "" {
		delete(after, key)
	}
	return nil
}

// isShortFor reports whether a principal of dead letters is another one, perhaps without its groups, or without them and its address.
func isShortFor(short, whole string) bool {
	return short == whole || strings.HasPrefix(whole, short+configs.AddressSeparator) ||
		strings.Contains(short, configs.AddressSeparator) && strings.HasPrefix(whole, short+configs.GroupsSeparator)
}
