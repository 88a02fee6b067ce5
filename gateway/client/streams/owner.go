package streams

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe/troupe/gateway/client"
)

// The names of internal topics are ambiguous: step eu-totals of application shop has the same one as step totals of shop-eu.

func errForeignTopic(topic, owner string) error {
	return fmt.Errorf("topic %s belongs to the application %s: rename the step, or this application", topic, owner)
}

var signedBy = regexp.MustCompile(`^format \d+, .* in (\S+), \d+ partitions$`)

// checkSigner rejects the header of a changelog that another application has written.
func checkSigner(application, topic string, header []byte) error {
	if match := signedBy.FindStringSubmatch(signatureIn(header)); match != nil && match[1] != application {
		return errForeignTopic(topic, match[1])
	}
	return nil
}

// checkOwner rejects an internal topic that is known to be another application's.
func checkOwner(ctx context.Context, c client.Client, application, topic string) error {
	var others []string
	for at := range strings.LastIndex(topic, "-") {
		if topic[at] == '-' && topic[:at] != application {
			others = append(others, topic[:at])
		}
	}
	if others != nil && strings.HasSuffix(topic, changelogSuffix) {
		return checkHeaders(ctx, c, application, topic)
	}
	for _, other := range others {
		group, _ := c.Admin().Group(ctx, other) // most don't exist, or may not be described
		for tp := range group.Committed {
			if tp.Topic == topic {
				return errForeignTopic(topic, other)
			}
		}
	}
	return nil
}

// checkHeaders reads a changelog until it has seen the header of each partition.
func checkHeaders(ctx context.Context, c client.Client, application, topic string) error {
	info, err := c.Admin().Topic(ctx, topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil
	} else if err != nil {
		return sendError{err}
	}
	seen := map[int32]bool{}
	for m, err := range c.Consumer(topic, client.ReadCommitted(), client.UntilEnd(), client.EndAtOpenTransactions()).Messages(ctx) {
		if err != nil {
			return sendError{err}
		}
		if string(m.Key) != tagHeader {
			continue
		}
		seen[m.Partition] = true
		if err := checkSigner(application, topic, m.Value); err != nil || len(seen) == len(info.Partitions) {
			return err
		}
	}
	return ctx.Err()
}
