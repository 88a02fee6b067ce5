package rights

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/auth"
)

// Some configs have a node copy records from one topic to another. The permission to set configs must not be a way to read the first
// topic, or to write to the second. docs/reference/permissions.md lists all places where a node moves records.

// CheckConfig returns an error if a client that may set the configs of a resource, or create it, lacks a permission for one value.
func CheckConfig(a *auth.Authority, c *auth.Client, image *metadata.Image, t msg.ResourceType, resource, key, value string) error {
	need := func(r *Rule, topic string) error {
		if r.Allows(a, c, topic) {
			return nil
		}
		return msg.Errorf(r.code, "not authorized: setting %s has the broker copy records, so it needs %.300s, which %s lacks", key,
			r.Needs(topic), c.Principal)
	}
	other := configs.TopicNamedBy(value)
	switch {
	case other == "":
	case t == msg.GroupResource && key == configs.DeadLetterTopic:
		return need(Produce, other)
	case t != msg.TopicResource || other == configs.TopicNamedBy(image.Overrides(t, resource)[key]) || administers(a, c):
	case key == msg.DelayTargetConfig:
		// A tool that provisions topics has no access to records, and gains none.
		if _, hasRecords := image.Topic(resource); hasRecords || Consume.permits(a, c, other) {
			return need(Consume, resource)
		}
	case key == msg.DelaySourceConfig && Produce.permits(a, c, other):
		return need(Produce, resource)
	}
	return nil
}

// CheckConfigs is CheckConfig for several values.
func CheckConfigs(a *auth.Authority, c *auth.Client, image *metadata.Image, t msg.ResourceType, resource string, set map[string]string,
) (err error) {
	for key, value := range set {
		err = cmp.Or(err, CheckConfig(a, c, image, t, resource, key, value))
	}
	return err
}

// permits reports what the ACLs say, in mode record too, and logs nothing.
func (r *Rule) permits(a *auth.Authority, c *auth.Client, name string) bool {
	return a.Permits(c, r.op, r.on, nameOn(r.on, name))
}

// administers reports whether a client can give itself any permission.
func administers(a *auth.Authority, c *auth.Client) bool { return AdministerCluster.permits(a, c, "") }

// DeadLetterPrincipal returns the value of configs.DeadLetterPrincipal that stands for a client, or "" if no ACL restricts the client.
func DeadLetterPrincipal(a *auth.Authority, c *auth.Client) string {
	if a.Mode() != auth.On || administers(a, c) {
		return ""
	}
	return c.Principal.String() + configs.AddressSeparator + c.Address.String()
}

// CheckDeadLetters returns an error if a group's dead letters may not be written for a topic. That can't be decided when its configs
// are set: a group may read other topics later. Even a letter without the record needs Read, as a worker's reason may quote the record.
func CheckDeadLetters(a *auth.Authority, group *configs.ShareGroup, topic string) error {
	if group.DeadLetterPrincipal == "" {
		return nil
	}
	c := clientNamedBy(group.DeadLetterPrincipal)
	need := func(r *Rule, topic string) error {
		if r.Allows(a, c, topic) {
			return nil
		}
		return msg.Errorf(r.code, "%.255q, who has configured the group's dead letters, lacks %s: grant that, or set %s to a user "+
			"who has it", c.Principal, r.Needs(topic), configs.DeadLetterPrincipal)
	}
	return cmp.Or(need(Consume, topic), need(Produce, group.DeadLetters))
}

// clientNamedBy reverses DeadLetterPrincipal. An administrator may leave out the address.
func clientNamedBy(text string) *auth.Client {
	c := &auth.Client{ID: "dead letters"}
	if at := strings.LastIndex(text, configs.AddressSeparator); at >= 0 {
		if address, err := netip.ParseAddr(text[at+len(configs.AddressSeparator):]); err == nil {
			c.Address, text = auth.Address(address), text[:at]
		}
	}
	c.Principal.Type, c.Principal.Name, _ = strings.Cut(text, ":")
	return c
}
