package rest

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	instance  = "/consumers/{group}/instances/{consumer}"
	readGroup = "Read on group"
	readBoth  = "Read on group and on its topics"
)

var consumeRoutes = []route{
	{"POST /consumers/{group}", readGroup, typesV2, newConsumer{}, Created{}, createConsumer},
	{"DELETE " + instance, readGroup, typesV2, nil, nil, deleteConsumer},
	{"GET " + instance + "/subscription", readGroup, typesV2, nil, Subscription{}, getSubscription},
	{"POST " + instance + "/subscription", readGroup, typesV2, Subscription{}, nil, subscribe},
	{"DELETE " + instance + "/subscription", readGroup, typesV2, nil, nil, unsubscribe},
	{"GET " + instance + "/records", readBoth, typesV2, nil, []ReadRecord{}, readRecords},
	{"GET " + instance + "/offsets", "Describe on group and on its topics", typesV2, Places{}, CommittedOffsets{}, getCommitted},
	{"POST " + instance + "/offsets", readBoth, typesV2, CommittedOffsets{}, nil, commitOffsets},
}

// newConsumer is the body of the request that creates a consumer. Values may come as text.
type newConsumer struct {
	Name        string `json:"name"`
	Format      string `json:"format"`
	Reset       string `json:"auto.offset.reset"`
	AutoCommit  any    `json:"auto.commit.enable"`
	AutoCommit2 any    `json:"enable.auto.commit"` // another bridge calls it this
}

// Created is the answer to the request that creates a consumer. All others of the consumer begin with BaseURI.
type Created struct {
	InstanceID string `json:"instance_id"`
	BaseURI    string `json:"base_uri"`
}

// maxNameBytes is the limit of a consumer's name, which is a part of its URL.
const maxNameBytes = 1000

func createConsumer(q *request) (any, error) {
	if err := q.records.CheckMember(q.client, q.PathValue("group")); err != nil {
		return nil, err
	}
	var given newConsumer
	if err := q.decode(&given); err != nil {
		return nil, err
	}
	c := &consumer{id: consumerName{strings.Clone(q.PathValue("group")), given.Name}, client: q.client,
		format: cmp.Or(given.Format, formatBinary), reset: cmp.Or(given.Reset, protocol.FromLatest), records: q.records,
		busy: make(chan struct{}, 1), used: q.api.o.Clock.Now(), read: map[Place]int64{}}
	if len(given.Name) > maxNameBytes {
		return nil, fail(codeBadConfig, "the consumer's name has %d bytes, and may have %d", len(given.Name), maxNameBytes)
	}
	if err := q.api.checkFormat(c.format); err != nil {
		return nil, fail(codeBadConfig, "%v", err)
	}
	if !slices.Contains([]string{protocol.FromEarliest, protocol.FromLatest, protocol.FromNone}, c.reset) {
		return nil, fail(codeBadConfig, "auto.offset.reset is %.40q: it is earliest, latest or none", c.reset)
	}
	commit := "true"
	for _, v := range []any{given.AutoCommit, given.AutoCommit2} {
		if v != nil {
			commit = fmt.Sprint(v)
		}
	}
	var err error
	if c.autoCommit, err = strconv.ParseBool(strings.ToLower(commit)); err != nil {
		return nil, fail(codeBadConfig, "auto.commit.enable is %.40q: it is true or false", commit)
	}
	if err := q.api.consumers.add(c); err != nil {
		return nil, err
	}
	q.api.watch(c)
	scheme := "http"
	if q.TLS != nil || q.Header.Get("X-Forwarded-Proto") == "https" {
		scheme = "https"
	}
	return Created{InstanceID: c.id.name, BaseURI: fmt.Sprintf("%s://%s/consumers/%s/instances/%s", scheme, q.Host,
		url.PathEscape(c.id.group), url.PathEscape(c.id.name))}, nil
}

func deleteConsumer(q *request) (any, error) {
	c, done, err := q.use()
	if err != nil {
		return nil, err
	}
	defer done()
	q.api.consumers.remove(c)
	return nil, c.close(q.Context())
}

// maxSubscriptionBytes is the limit of the topic names or the pattern of a subscription.
const maxSubscriptionBytes = 64 << 10

// Subscription is what a consumer reads as a member of its group.
type Subscription struct {
	Topics  []string `json:"topics"`
	Pattern string   `json:"topic_pattern,omitempty"`
}

func getSubscription(q *request) (any, error) {
	c, done, err := q.use()
	if err != nil {
		return nil, err
	}
	defer done()
	return Subscription{Topics: append([]string{}, c.topics...), Pattern: c.pattern}, nil
}

func subscribe(q *request) (any, error) {
	var given Subscription
	c, done, err := q.useWith(&given)
	if err != nil {
		return nil, err
	}
	defer done()
	switch {
	case len(c.assigned) > 0:
		return nil, fail(codeIllegal, "the consumer has assigned partitions: delete its subscription first")
	case (len(given.Topics) > 0) == (given.Pattern != ""):
		return nil, fail(http.StatusUnprocessableEntity, "a subscription has topics, or a topic_pattern")
	case len(given.Pattern)+len(strings.Join(given.Topics, " ")) > maxSubscriptionBytes:
		return nil, fail(http.StatusUnprocessableEntity, "the subscription has more than %d bytes: use a topic_pattern",
			maxSubscriptionBytes)
	}
	size := len(given.Pattern)
	for _, topic := range given.Topics {
		size += nameBytes + len(topic)
	}
	if err := c.keep(size); err != nil {
		return nil, err
	}
	c.topics, c.pattern = slices.Clone(given.Topics), given.Pattern // decoding may have left a much larger array
	return nil, nil
}

func unsubscribe(q *request) (any, error) {
	c, done, err := q.use()
	if err != nil {
		return nil, err
	}
	defer done()
	return nil, c.unsubscribe(q.Context())
}

// ReadRecord is a record that a consumer has read.
type ReadRecord struct {
	Topic     string `json:"topic"`
	Key       any    `json:"key"`
	Value     any    `json:"value"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

const (
	// defaultTimeout is how long a consumer waits for records, in milliseconds.
	defaultTimeout = 1000
	// maxTimeout is the longest time that it waits, in milliseconds.
	maxTimeout = protocol.MaxWaitMillis
)

func readRecords(q *request) (any, error) {
	if err := q.dropBody(); err != nil {
		return nil, err
	}
	c, done, err := q.use()
	if err != nil {
		return nil, err
	}
	defer done()
	if !acceptsFormat(q.Header.Values("Accept"), c.format) {
		return nil, fail(codeWrongFormat, "the consumer reads records as %s: accept %s", c.format, typeOf(c.format))
	}
	timeout, err := q.number("timeout", defaultTimeout, maxTimeout)
	if err != nil {
		return nil, err
	}
	size, err := q.number("max_bytes", protocol.DefaultMaxBytes, protocol.MaxWindowBytes)
	if err != nil {
		return nil, err
	}
	q.answerType = typeOf(c.format)
	switch wait := time.Duration(timeout) * time.Millisecond; {
	case c.subscribed():
		err = c.pull(q, wait, max(size, 1))
	case len(c.assigned) > 0:
		err = c.fetch(q, wait, max(size, 1))
	default:
		err = fail(codeIllegal, "the consumer has neither a subscription nor assigned partitions")
	}
	return streamed{}, err
}

// acceptsFormat reports whether a client that reads records accepts them in a format. Types that name none mean any.
func acceptsFormat(accept []string, format string) bool {
	named := false
	for _, one := range strings.Split(strings.Join(accept, ","), ",") {
		kind, _, _ := strings.Cut(strings.TrimSpace(one), ";")
		switch f := formatOf(kind); f {
		case format:
			return true
		case "":
			if kind != "" {
				return true
			}
		default:
			named = true
		}
	}
	return !named
}
