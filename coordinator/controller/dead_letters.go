package controller

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

// checkDeadLetters rejects a group's dead-letter topic that does not accept dead letters.
func (r *round) checkDeadLetters(t msg.ResourceType, key, value string) error {
	if t != msg.GroupResource || key != configs.DeadLetterTopic || strings.TrimSpace(value) == "" {
		return nil
	}
	if err := r.node.CheckDeadLetterTopic(r.image(), strings.TrimSpace(value)); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "invalid %s: %v", key, err)
	}
	return nil
}

// setDeadLetterPrincipal records in a group's new overrides who directs its dead letters. by is msg.AlterConfigs.By.
func setDeadLetterPrincipal(a *msg.AlteredResource, by string, after map[string]string) error {
	if a.Type != msg.GroupResource {
		return nil
	}
	var namesTopic, namesPrincipal, directs bool
	for _, op := range a.Ops {
		namesTopic = namesTopic || op.Name == configs.DeadLetterTopic
		namesPrincipal = namesPrincipal || op.Name == configs.DeadLetterPrincipal
		directs = directs || configs.DirectsDeadLetters(op.Name, after[op.Name])
	}
	hasTopic, principal := configs.TopicNamedBy(after[configs.DeadLetterTopic]) != "", after[configs.DeadLetterPrincipal]
	switch {
	case !hasTopic && namesPrincipal && principal != "" && !a.Replace:
		return msg.Errorf(kerr.InvalidConfig, "%s has no effect without %s: set both", configs.DeadLetterPrincipal, configs.DeadLetterTopic)
	case hasTopic && by != "" && (directs || namesPrincipal):
		after[configs.DeadLetterPrincipal] = by
	case !hasTopic || principal == "" || namesTopic && !namesPrincipal:
		// An administrator who only enables copies has not approved a topic that somebody else chose.
		delete(after, configs.DeadLetterPrincipal)
	}
	return nil
}
