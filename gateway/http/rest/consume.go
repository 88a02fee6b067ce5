package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
)

const (
	instance      = "/consumers/{group}/instances/{consumer}"
	commitPattern = "POST " + instance + "/offsets"
	readGroup     = "Read on group"
	readBoth      = "Read on group and on its topics"
)

var consumeRoutes = []route{
	{"POST /consumers/{group}", readGroup, typesV2, newConsumer{}, Created{}, createConsumer},
	{"DELETE " + instance, readGroup, typesV2, nil, nil, deleteConsumer},
	{"GET " + instance + "/subscription", readGroup, typesV2, nil, Subscription{}, getSubscription},
	{"POST " + instance + "/subscription", readGroup, typesV2, Subscription{}, nil, subscribe},
	{"DELETE " + instance + "/subscription", readGroup, typesV2, nil, nil, unsubscribe},
	{"GET " + instance + "/records", readBoth, typesV2, nil, []ReadRecord{}, readRecords},
	{"GET " + instance + "/offsets", "Describe on group and on its topics", typesV2, Places{}, CommittedOffsets{}, getCommitted},
	{commitPattern, readBoth, typesV2, CommittedOffsets{}, []CommittedOffset{}, commitOffsets},
}

// newConsumer is the body of the request that creates a consumer. Values may come as text.
type newConsumer struct {
	Name        string `json:"name"`
	ID          string `json:"id"` // the REST Proxy's former word for the name
	Format      string `json:"format"`
	Reset       string `json:"auto.offset.reset"`
	Isolation   string `json:"isolation.level"`
	AutoCommit  any    `json:"auto.commit.enable"`
	AutoCommit2 any    `json:"enable.auto.commit"` // Strimzi's bridge calls it this
}

// configure gives a consumer its settings.
func (given *newConsumer) configure(c *consumer) error {
	c.id.name, c.format = cmp.Or(given.Name, given.ID), cmp.Or(strings.ToLower(given.Format), formatBinary)
	c.fallback = cmp.Or(given.Reset, model.FromEarliest)
	c.reset, c.isolation = cmp.Or(given.Reset, model.FromLatest), cmp.Or(strings.ToLower(given.Isolation), model.IsolationUncommitted)
	switch {
	case len(c.id.name) > maxNameBytes:
		return fmt.Errorf("the consumer's name has %d bytes, and may have %d", len(c.id.name), maxNameBytes)
	case !slices.Contains([]string{model.FromEarliest, model.FromLatest, model.FromNone}, c.reset):
		return fmt.Errorf("invalid auto.offset.reset: got %.40q, want earliest, latest or none", c.reset)
	case c.isolation != model.IsolationUncommitted && c.isolation != model.IsolationCommitted:
		return fmt.Errorf("invalid isolation.level: got %.40q, want read_uncommitted or read_committed", given.Isolation)
	}
	var settings []bool
	for _, v := range []any{given.AutoCommit, given.AutoCommit2} {
		if v == nil {
			continue
		}
		enabled, err := strconv.ParseBool(strings.ToLower(fmt.Sprint(v)))
		if err != nil {
			return fmt.Errorf("invalid auto.commit.enable: got %.40q, want true or false", fmt.Sprint(v))
		}
		settings = append(settings, enabled)
	}
	if len(slices.Compact(slices.Clone(settings))) > 1 {
		return errors.New("auto.commit.enable and enable.auto.commit are the same setting, and differ: send one of them")
	}
	c.autoCommit, c.isStrimzi = !slices.Contains(settings, false), given.AutoCommit == nil && given.AutoCommit2 != nil
	return nil
}

// Created is the answer to the request that creates a consumer. All others of the consumer begin with BaseURI.
type Created struct {
	InstanceID string `json:"instance_id"`
	BaseURI    string `json:"base_uri"`
}

// maxNameBytes is the limit of a consumer's name, which is a part of its URL.
const maxNameBytes = 1000

func createConsumer(q *request) (any, error) {
	if err := q.api.o.Broker().CheckMember(q.client, q.PathValue("group")); err != nil {
		return nil, err
	}
	var given newConsumer
	if err := q.decode(&given); err != nil {
		return nil, err
	}
	c := &consumer{id: consumerName{group: strings.Clone(q.PathValue("group"))}, client: q.client,
		broker: q.api.o.Broker(), busy: make(chan struct{}, 1), used: q.api.o.Clock.Now(), renewed: q.api.o.Clock.Now(),
		read: map[Place]int64{}, receipts: newReceipts(q.api.o.Clock.Now())}
	if err := given.configure(c); err != nil {
		return nil, fail(codeBadConfig, "%v", err)
	}
	if err := q.api.checkFormat(c.format); err != nil {
		return nil, fail(codeBadConfig, "%v", err)
	}
	if given.ID != "" && given.ID != c.id.name {
		q.warn("ignored id, as the body has a name too")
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
	Topics  []string `json:"topics" input:"main"`
	Pattern string   `json:"topic_pattern,omitempty" input:"main"`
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
	c.resubscribed = c.member() != nil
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

// ReadRecord is a record that a consumer has read. The encodings are present where they are not that of its format.
type ReadRecord struct {
	Topic         string   `json:"topic"`
	Key           any      `json:"key"`
	KeyEncoding   string   `json:"key_encoding,omitempty"`
	Value         any      `json:"value"`
	ValueEncoding string   `json:"value_encoding,omitempty"`
	Partition     int32    `json:"partition"`
	Offset        int64    `json:"offset"`
	Timestamp     int64    `json:"timestamp,omitempty"`
	Headers       []Header `json:"headers,omitempty"`
}

const (
	// defaultTimeout is how long a consumer waits for records, in milliseconds.
	defaultTimeout = 1000
	// maxTimeout is the longest time that it waits, in milliseconds.
	maxTimeout = model.MaxWaitMillis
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
	if q.api.consumers.isClosed() { // only now, since the request acknowledges the last response
		return nil, fail(codeNoConsumer, "the node is stopping, and its consumers are gone: create a new consumer at another node")
	}
	if !acceptsFormat(q.Header.Values("Accept"), c.format) {
		return nil, fail(codeWrongFormat, "the consumer reads records as %s: accept %s", c.format, typeOf(c.format))
	}
	if err := q.readFraming(); err != nil {
		return nil, err
	}
	timeout, err := q.proxyNumber("timeout", defaultTimeout, maxTimeout)
	if err != nil {
		return nil, err
	}
	size, err := q.proxyNumber("max_bytes", model.DefaultMaxBytes, model.MaxWindowBytes)
	if err != nil {
		return nil, err
	}
	q.answerType = typeOf(c.format)
	read := c.fetch
	switch {
	case !c.subscribed() && len(c.assigned) == 0:
		return nil, fail(codeIllegal, "the consumer has neither a subscription nor assigned partitions")
	case q.Method == http.MethodHead:
		return []ReadRecord{}, nil // the response has no body, so records that it took would be skipped
	case c.subscribed():
		read = c.pull
	}
	c.receipts.begin(q)
	ctx, end := c.poll.begin(q.Context())
	defer end()
	q.Request = q.WithContext(ctx)
	err = read(q, time.Duration(timeout)*time.Millisecond, max(size, 1))
	if err != nil && context.Cause(ctx) == errSuperseded && !q.begun && isInterruption(err) {
		return []ReadRecord{}, nil
	}
	return streamed{}, err
}

// proxyNumber is number for the parameters of the REST Proxy, where -1 stands for the default.
func (q *request) proxyNumber(name string, otherwise, limit int) (int, error) {
	if q.URL.Query().Get(name) == "-1" {
		return otherwise, nil
	}
	return q.number(name, otherwise, limit)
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
