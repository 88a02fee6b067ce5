package importer

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// A cluster lists only the topics and groups that the user may describe, and does not say that there are others. It does deny a
// request that names one, whether that exists or not.

// probeName is the name of a topic and a group that no cluster has. A user who may describe it may describe any name.
const probeName = "troupe-import-probe"

const wildcards = `*?[\`

func isPattern(name string) bool { return strings.ContainsAny(name, wildcards) }

// sourceLacks reports whether a topic does not exist in the source.
func (i *Importer) sourceLacks(ctx context.Context, topic string) (bool, error) {
	found, err := i.source.ListTopics(ctx, topic)
	if err != nil {
		return false, fmt.Errorf("topic %s: %w", topic, i.from.explain(err, "Describe on topic "+topic))
	}
	return errors.Is(found[topic].Err, kerr.UnknownTopicOrPartition), nil
}

// unmatched returns those of Requested for which the source lists no topic, except for the denied ones, which the error names.
func (i *Importer) unmatched(ctx context.Context) (absent []string, failed error) {
	if len(i.Requested) == 0 {
		return nil, nil
	}
	listed, err := i.source.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the topics of the source: %w", err)
	}
	for _, requested := range i.Requested {
		if matchesAny(requested, listed) {
			continue
		}
		if !isPattern(requested) {
			if !i.Selected(requested) { // it is excluded, too
				continue
			}
			if _, err := i.sourceLacks(ctx, requested); err != nil {
				failed = errors.Join(failed, err)
				continue
			}
		}
		absent = append(absent, requested)
	}
	return absent, failed
}

// matchesAny reports whether a name or a pattern matches a topic that can be copied. One that is excluded counts, as it is left out on
// purpose.
func matchesAny(requested string, listed kadm.TopicDetails) bool {
	for name, t := range listed {
		if ok, _ := path.Match(requested, name); ok && !isInternal(t) {
			return true
		}
	}
	return false
}

func describeUnmatched(requested string) string {
	return fmt.Sprintf("--topic %s: the source lists no such topic that can be copied", requested)
}

// checkRequested returns an error if a requested topic is denied. One that is absent may be created later, unless the import is to
// finish: then clients would move to a cluster that lacks the topic which was meant.
func (i *Importer) checkRequested(ctx context.Context, finish bool) error {
	absent, err := i.unmatched(ctx)
	for _, requested := range absent {
		if finish {
			err = errors.Join(err, fmt.Errorf("%s; correct or remove it, nothing was changed", describeUnmatched(requested)))
		} else {
			i.Say(describeUnmatched(requested))
		}
	}
	return err
}

// unlisted describes the topics and groups that a comparison lacks, or may lack, because the source does not list them.
func (i *Importer) unlisted(ctx context.Context) (notes []string) {
	absent, err := i.unmatched(ctx)
	for _, requested := range absent {
		notes = append(notes, describeUnmatched(requested))
	}
	if err != nil {
		notes = append(notes, err.Error())
	}
	return append(notes, i.hidden(ctx)...)
}

// hidden describes the topics and groups that the source may have without listing them.
func (i *Importer) hidden(ctx context.Context) (notes []string) {
	if i.hidesTopics(ctx) {
		notes = append(notes, "topics on which the import's user lacks Describe, if there are any: the source hides them; grant "+
			"Describe on the topic *, or name each topic with --topic")
	}
	if denied := i.deniedTopics(ctx); denied != nil {
		notes = append(notes, fmt.Sprintf("the topics %s, if they exist: a DENY in the source hides them from the import's user; remove "+
			"it, or leave them out with --exclude", SomeOf(denied)))
	}
	if i.Offsets && i.hidesGroups(ctx) {
		notes = append(notes, "groups on which the import's user lacks Describe, if there are any: the source hides them; grant Describe "+
			"on the cluster")
	}
	return notes
}

// hidesTopics reports whether the user may not describe all that is requested. A prefixed ACL does for a pattern that begins with it.
func (i *Importer) hidesTopics(ctx context.Context) bool {
	requested := i.Requested
	if len(requested) == 0 {
		requested = []string{"*"}
	}
	return slices.ContainsFunc(requested, func(pattern string) bool {
		if !isPattern(pattern) {
			return false
		}
		_, err := i.sourceLacks(ctx, pattern[:strings.IndexAny(pattern, wildcards)]+probeName)
		return isDenial(err)
	})
}

// deniedTopics returns the names, and the prefixes as patterns, of the selected topics that a DENY hides. It lets the source decide whether
// a DENY applies to the user, whose principal and groups are not known here.
func (i *Importer) deniedTopics(ctx context.Context) (denied []string) {
	acls, _ := describeACLs(ctx, i.sourceClient) // copying the ACLs reports the error
	probes := map[string]string{}
	for _, a := range acls {
		hides := a.operation == kmsg.ACLOperationDescribe || a.operation == kmsg.ACLOperationAll
		switch {
		case !a.denies() || !hides || a.resource != kmsg.ACLResourceTypeTopic:
		case a.pattern == kmsg.ACLResourcePatternTypePrefixed:
			probes[a.name+"*"] = i.selectedBelow(a.name)
		case a.name != "*" && i.Selected(a.name):
			probes[a.name] = a.name
		}
	}
	for _, name := range sortedKeys(probes) {
		if probes[name] != "" && kafkaclient.HidesTopic(ctx, i.source, probes[name]) {
			denied = append(denied, name)
		}
	}
	return denied
}

// selectedBelow returns a name with a prefix that the import would copy, or "".
func (i *Importer) selectedBelow(prefix string) string {
	for _, pattern := range append([]string{"*"}, i.Requested...) {
		below := prefix + probeName
		if _, suffix, found := strings.Cut(pattern, "*"); found && !isPattern(suffix) {
			below += suffix
		}
		if i.Selected(below) {
			return below
		}
	}
	return ""
}

// hidesGroups reports whether the user has Describe neither on all groups nor on the cluster, which DescribeAcls needs too.
func (i *Importer) hidesGroups(ctx context.Context) bool {
	if _, err := i.source.FetchOffsets(ctx, probeName); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		return false
	}
	_, err := describeACLs(ctx, i.sourceClient)
	return errors.Is(err, kerr.ClusterAuthorizationFailed)
}
