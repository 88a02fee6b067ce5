package rights

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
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
		return cmp.Or(need(Produce, other), checkOwnGrants(a, c, image, resource, key, value))
	case t == msg.GroupResource && key == configs.QueueTopic && !Consume.Allows(a, c, other):
		return msg.Errorf(Consume.code, "not authorized: setting %s has the topic keep its records, so it needs %.300s, which %s lacks",
			key, Consume.Needs(other), c.Principal)
	case t == msg.GroupResource:
		return checkOwnGrants(a, c, image, resource, key, value)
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

// CheckQueueChange returns an error if a client could get at a queue's dead letters by changing its configs, which name the topic whose
// DENYs protect them. It is about all configs, since a request that replaces them need not name the one that it removes.
func CheckQueueChange(a *auth.Authority, c *auth.Client, image *metadata.Image, t msg.ResourceType, group string) error {
	if t != msg.GroupResource {
		return nil
	}
	topic := configs.TopicOfQueue(group, image.Overrides(t, group))
	if topic == group || !a.WithholdsLetters(c, group) {
		return nil
	}
	return msg.Errorf(AlterGroupConfigs.code, "not authorized: the configs of queue %.255s protect its dead letters, so changing them "+
		"needs %.300s, which %s lacks", group, Consume.Needs(topic), c.Principal)
}

// checkOwnGrants returns an error if a config of a group would make a client the principal of its dead letters, and these would need an
// ALLOW of the client's groups, which they don't get. The topics that the group will read are not known yet. A queue reads the
// one with the group's name, which is created after these configs are set.
func checkOwnGrants(a *auth.Authority, c *auth.Client, image *metadata.Image, group, key, value string) error {
	if c == nil || c.Groups == (auth.Groups{}) || key != configs.DeadLetterPrincipal && !configs.DirectsDeadLetters(key, value) {
		return nil
	}
	before := image.Overrides(msg.GroupResource, group)
	letters := configs.TopicNamedBy(before[configs.DeadLetterTopic])
	if key == configs.DeadLetterTopic {
		letters = configs.TopicNamedBy(value)
	}
	if value == before[key] || letters == "" || DeadLetterPrincipal(a, c) == "" {
		return nil
	}
	alone, lacked := c.WithGroups(c.Groups.DenyOnly()), []string(nil)
	if Consume.permits(a, c, group) && !Consume.permits(a, alone, group) {
		lacked = append(lacked, Consume.Needs(group))
	}
	if Produce.permits(a, c, letters) && !Produce.permits(a, alone, letters) {
		lacked = append(lacked, Produce.Needs(letters))
	}
	if lacked == nil {
		return nil
	}
	return msg.Errorf(Produce.code, "not authorized: dead letters outlast a token, so ACLs for groups allow them nothing: grant %.600s to "+
		"%s itself, or let a user with such ACLs set %s", strings.Join(lacked, " and "), c.Principal, key)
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
	text := c.Principal.String() + configs.AddressSeparator + c.Address.String()
	if groups := c.Groups.List(); groups != "" {
		text += configs.GroupsSeparator + groups
	}
	return text
}

// CheckDeadLetters returns an error if a group's dead letters may not be written for a topic. That can't be decided when its configs
// are set: a group may read other topics later. Even a letter without the record needs Read, as a worker's reason may quote the record.
func CheckDeadLetters(a *auth.Authority, group *configs.ShareGroup, topic string) error {
	if group.DeadLetterPrincipal == "" {
		return nil
	}
	c := DeadLetterClient(group.DeadLetterPrincipal)
	need := func(r *Rule, topic string) error {
		if r.Allows(a, c, topic) {
			return nil
		}
		return msg.Errorf(r.code, "%.255q, who has configured the group's dead letters, lacks %s: grant that, or set %s to a user "+
			"who has it", c.Principal, r.Needs(topic), configs.DeadLetterPrincipal)
	}
	return cmp.Or(need(Consume, topic), need(Produce, group.DeadLetters))
}

// DeadLetterClient reverses DeadLetterPrincipal. An administrator may leave out the address, and with it the groups. Only the DENYs of
// these apply.
func DeadLetterClient(text string) *auth.Client {
	c := &auth.Client{ID: "dead letters"}
	if at := strings.LastIndex(text, configs.AddressSeparator); at >= 0 {
		host, groups, _ := strings.Cut(text[at+len(configs.AddressSeparator):], configs.GroupsSeparator)
		if address, err := netip.ParseAddr(host); err == nil {
			c.Address, c.Groups, text = auth.Address(address), auth.ParseGroupList(groups).DenyOnly(), text[:at]
		}
	}
	c.Principal.Type, c.Principal.Name, _ = strings.Cut(text, ":")
	return c
}
