package link

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/cloudauth"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

var (
	validName   = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	validPrefix = lazyregexp.New(`^([A-Za-z0-9][A-Za-z0-9._-]{0,63})?$`)
)

// configure takes over the request's settings and credentials.
func (c *change) configure() error {
	const form = "at most 64 letters, digits, '.', '_' and '-', beginning with a letter or a digit"
	s := c.Settings
	switch {
	case !validName.MatchString(c.link.Name):
		return invalid("invalid name of a link: got %q, want %s", c.link.Name, form)
	case s == nil || s.Bootstrap == "":
		return invalid("the link needs the address of its source, HOST:PORT")
	case len(encoded(s))+len(encoded(c.Credentials)) > linkapi.MaxSettingsBytes:
		return invalid("the settings and credentials of a link take at most %d bytes", linkapi.MaxSettingsBytes)
	case !validPrefix.MatchString(s.Prefix):
		return invalid("invalid prefix: got %q, want %s", s.Prefix, form)
	case s.ReplicationFactor < 0 || s.BytesPerSecond < 0:
		return invalid("the replication factor and the rate of a link can't be negative")
	}
	_, _, err := c.m.login(&c.Credentials)
	if err = errors.Join(err, cloudauth.CheckSupported(c.Credentials.Mechanism), filterOf(s).Check()); err != nil {
		return invalid("%v", err)
	}
	c.link.Settings, c.link.Credentials = *s, c.Credentials
	return nil
}

func encoded(v any) string {
	text, _ := json.Marshal(v) // settings are strings and numbers
	return string(text)
}

func (c *change) create(ctx context.Context) error {
	before := c.link
	if err := c.configure(); err != nil {
		return err
	}
	switch {
	case !c.exists():
	case encoded(before.Settings) == encoded(c.link.Settings) && before.Credentials == c.link.Credentials:
		if !c.Replace || c.Handover != nil {
			return nil
		}
		if err := c.checkConnection(ctx); err != nil {
			c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("the credentials are the same as before, and %v", err))
		}
		return nil
	case !c.Replace:
		return rejected("link %s exists with other settings or credentials: add --replace to change it", c.link.Name)
	case before.Settings.Prefix != c.link.Settings.Prefix:
		return rejected("the prefix of link %s is %q, and can't change: create another link", c.link.Name, before.Settings.Prefix)
	}
	if lost := lostLimits(&before.Settings, &c.link.Settings); len(lost) > 0 && !c.Confirmed {
		return rejected("link %s would lose %s, and copy more than before: repeat all its flags, or add --force; `troupe link rotate` "+
			"changes only the credentials", c.link.Name, strings.Join(lost, " "))
	}
	// A link that exists keeps following, and must be able to get new credentials, whatever has become of the ACLs.
	selectsAnew := !c.exists() || encoded(filterOf(&before.Settings)) != encoded(filterOf(&c.link.Settings))
	planned, notes, err := c.plan(ctx, selectsAnew)
	if err == nil {
		if c.exists() && encoded(before.Settings) == encoded(c.link.Settings) { // a failed topic must not prevent new credentials
			for n := range planned {
				planned[n].Obstacle = planned[n].Unreadable
			}
		}
		err = c.checkPlan(planned)
	}
	if err != nil {
		return rejected("link %s is not created or changed: %v", c.link.Name, err)
	}
	verb := map[bool]string{false: "create", true: "change"}[c.exists()]
	c.out.Changes, c.out.Topics = nil, nil
	c.say("%s link %s from cluster %s", verb, c.link.Name, c.link.SourceCluster)
	for _, p := range planned {
		if p.Returning {
			c.say("skip %s, which the source has copied from this cluster", p.Topic)
		} else {
			c.out.Topics = append(c.out.Topics,
				linkapi.TopicStatus{Topic: c.link.Settings.Prefix + p.Topic, State: linkapi.Following, Partitions: p.Partitions})
		}
	}
	for _, note := range notes {
		c.say("leave out %s", note)
	}
	isRegistry := func(t linkapi.TopicStatus) bool { return t.Topic == msg.SchemasTopic }
	if !slices.ContainsFunc(c.out.Topics, isRegistry) {
		warnings, _ := c.m.compareSchemas(ctx, &c.link, &schemas.Registry{}, &schemas.Registry{}) // the warnings have the error
		c.out.Warnings = append(c.out.Warnings, warnings...)
	}
	return c.store(ctx, nil)
}

// lostLimits returns the flags that kept something in the source, and that the new settings lack. Other values of --topic are no loss,
// since they name what is copied.
func lostLimits(was, now *msg.LinkSettings) (flags []string) {
	add := func(flag string, before, after []string) {
		for _, value := range before {
			if !slices.Contains(after, value) {
				flags = append(flags, flag+" "+shellword.Quote(value))
			}
		}
	}
	if len(now.Topics) == 0 {
		add("--topic", was.Topics, nil)
	}
	add("--exclude", was.Excluded, now.Excluded)
	add("--exclude-group", was.ExcludedGroups, now.ExcludedGroups)
	add("--skip", was.Skip, now.Skip)
	return flags
}

// checkConnection connects to the source anew, since open connections outlast their password.
func (c *change) checkConnection(ctx context.Context) error {
	source, err := c.m.connector(&c.link)(ctx)
	if err != nil {
		return fmt.Errorf("link %s can't open a new connection: %w", c.link.Name, err)
	}
	source.Close()
	return nil
}

// plan connects to the source, and returns what the link would copy. It sets the link's SourceCluster, or checks it if it is set.
// If the link selects its topics anew, the source's ACLs must not stay behind unless it skips them, and its schema ids must not
// conflict. Other obstacles come before that conflict, since nobody can accept them.
func (c *change) plan(ctx context.Context, selectsAnew bool) ([]importer.Planned, []string, error) {
	link := c.link
	i, closeAll, err := c.m.newImporter(ctx, &link, zerolog.Nop())
	if err != nil {
		return nil, nil, err
	}
	defer closeAll()
	c.link.SourceCluster = i.SourceCluster()
	planned, notes, err := i.Plan(ctx)
	if err == nil && selectsAnew && !slices.Contains(link.Settings.Skip, "acls") {
		err = i.CheckACLMode(ctx)
		if err == nil && c.Handover == nil { // a reversal has no --skip
			err = i.CheckACLsShown(ctx)
		}
	}
	if err == nil && c.Handover == nil {
		notes = append(notes, i.Uncarried(ctx)...)
		c.out.Warnings = compareBrokers(ctx, i)
	}
	if err == nil && c.Handover == nil && selectsAnew && !c.AcceptLoss && c.checkPlan(planned) == nil {
		err = importer.Refusal(i.ConflictingSchemas(ctx, i.Selected))
	}
	return planned, notes, err
}

func compareBrokers(ctx context.Context, i *importer.Importer) (warnings []string) {
	differences, err := i.CompareBrokers(ctx)
	if err != nil {
		return []string{err.Error()}
	}
	for _, d := range differences {
		warnings = append(warnings, d.String())
	}
	return warnings
}

// checkPlan rejects topics that can't be copied, and cycles. A pattern may match some topics that come from here: they are skipped.
func (c *change) checkPlan(planned []importer.Planned) error {
	var obstacles []string
	for _, p := range planned {
		_, owned := c.image.Link(p.Owner)
		switch name := c.link.Settings.Prefix + p.Topic; {
		case p.Returning:
		case p.Obstacle != nil:
			obstacles = append(obstacles, fmt.Sprintf("%s: %v", p.Topic, p.Obstacle))
		case owned && p.Owner != c.link.Name:
			obstacles = append(obstacles, fmt.Sprintf("%s: link %s copies it already; exclude it", p.Topic, p.Owner))
		case msg.CheckTopicName(name) != nil:
			obstacles = append(obstacles, fmt.Sprintf("%s: its name is too long with the prefix; exclude it", p.Topic))
		}
	}
	for _, pattern := range c.link.Settings.Topics {
		matched := slices.DeleteFunc(slices.Clone(planned), func(p importer.Planned) bool {
			ok, _ := path.Match(pattern, p.Topic)
			return !ok
		})
		if len(matched) > 0 && !slices.ContainsFunc(matched, func(p importer.Planned) bool { return !p.Returning }) {
			obstacles = append(obstacles, pattern+": the source has copied it from this cluster, so the link would form a cycle")
		}
	}
	if len(obstacles) == 0 {
		return nil
	}
	const shown = 10
	if more := len(obstacles) - shown; more > 0 {
		obstacles = append(obstacles[:shown], fmt.Sprintf("and %d more", more))
	}
	return errors.New(strings.Join(obstacles, "\n"))
}
