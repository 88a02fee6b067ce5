package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/gateway/strictjson"
)

// maxBodyValues is the limit of the array elements and object members in a body.
const maxBodyValues = 100_000

// bodyCost is the memory for a body, and for the Kafka request that it becomes: requests within the process reserve none themselves.
var bodyCost = guard.Cost{PerByte: 24, PerValue: 1000, Depth: math.MaxInt, MaxValues: maxBodyValues}

const (
	// kafkaBytes is the memory for a Kafka client and its connections.
	kafkaBytes = 512 << 10
	// topicBytes and partitionBytes are the memory for what Kafka's responses and the page say about a topic and a partition.
	topicBytes     = 20 << 10
	partitionBytes = 4 << 10
	// listedBytes is the same for either of them in a list that stays within the process.
	listedBytes = 512
	// groupBytes is the same for a group in a list.
	groupBytes = 2 << 10
	// estimatedBytes is the same for a topic or a partition whose records a change of configs may delete.
	estimatedBytes = 2 << 10
)

func (r route) method() string { method, _, _ := strings.Cut(r.pattern, " "); return method }
func (r route) path() string   { _, path, _ := strings.Cut(r.pattern, " "); return path }

// request is a request with what its handler needs.
type request struct {
	*http.Request
	console *Console
	call    *guard.Call
	client  *auth.Client
	// connected is the client over Kafka's protocol, once the handler has asked for it.
	connected *kgo.Client
	// reservedGroups is for how many groups reserveForGroups has reserved.
	reservedGroups int
	decoding       decoding
}

func (c *Console) handle(r route) http.HandlerFunc {
	return func(plain http.ResponseWriter, hq *http.Request) {
		client := c.o.Client(hq)
		w := c.guard.Begin(plain, hq, client)
		defer w.End()
		q := &request{Request: w.Request, console: c, call: w, client: client}
		defer q.close()
		if hq.ContentLength != 0 && q.client.Principal == auth.Anonymous && !c.o.Authority.AdmitsAnonymous(q.client) {
			replyError(w, fail(http.StatusUnauthorized, "this request needs authentication")) // before its body is decoded
			return
		}
		if c.o.Kafka() == nil || c.o.Broker() == nil {
			replyError(w, fail(http.StatusServiceUnavailable, "the node is starting: try again in a moment"))
			return
		}
		if hq.ContentLength == 0 { // all of the request is there, so the time for sending it must not end the answer
			w.AllowWaiting()
		}
		v, err := r.answer(q)
		switch {
		case err != nil:
			replyError(w, requestError(w.Cause(err), q.client))
		case v == streamed{}:
		case v == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			reply(w, http.StatusOK, v)
		}
	}
}

// streamed is the result of a handler that has sent its answer itself.
type streamed struct{}

// kafka returns a client that acts for the one who sent the request.
func (q *request) kafka() (*kgo.Client, error) {
	if q.connected == nil {
		err := guard.Reserve(q.Context(), kafkaBytes)
		if err != nil {
			return nil, err
		}
		if q.connected, err = q.console.o.Kafka().Client(q.client); err != nil {
			return nil, err
		}
	}
	return q.connected, nil
}

// admin returns the same client with administrative requests.
func (q *request) admin() (*kadm.Client, error) {
	cl, err := q.kafka()
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(cl), nil
}

func (q *request) close() {
	if q.connected != nil {
		q.connected.Close()
	}
}

// reserveForOverview reserves the memory for a list of all partitions, and for responses that describe the topics that move. A
// reservation beyond half of the budget ends with a garbage collection, which would cost a large cluster more than the page.
func (q *request) reserveForOverview(image *metadata.Image, moving []kmsg.DescribeLogDirsRequestTopic) error {
	size := listedBytes * (image.TopicCount() + image.Partitions())
	for _, t := range moving {
		size += topicBytes + partitionBytes*len(t.Partitions)
	}
	return guard.Reserve(q.Context(), size)
}

// reserveForTopics reserves the memory for responses that describe topics. Those that are hidden from the client are in none.
func (q *request) reserveForTopics(names ...string) error {
	image, size := q.console.o.Admin().Image(), 0
	for _, name := range names {
		if t, exists := image.Topic(name); exists && q.call.Shows(rights.ListedTopic, name) {
			size += topicBytes + partitionBytes*len(t.Partitions)
		}
	}
	return guard.Reserve(q.Context(), size)
}

// reserveForGroups reserves the memory for a list of groups. Only the coordinators know how many there are, so call it with 0 before
// they are asked, which reserves for the longest list so far, and then with their number.
func (q *request) reserveForGroups(listed int) error {
	peak := &q.console.peakGroups
	for known := peak.Load(); int64(listed) > known && !peak.CompareAndSwap(known, int64(listed)); {
		known = peak.Load()
	}
	more := int(peak.Load()) - q.reservedGroups
	q.reservedGroups += more
	return guard.Reserve(q.Context(), groupBytes*more)
}

// require returns an error if the client lacks a permission, before a body is read or a name is looked up.
func (q *request) require(r *rights.Rule, name string) error {
	if q.call.Recheck(r, name) == nil { // what the handler then calls checks again
		return nil
	}
	return lacks(r, name)
}

// decode reads the JSON body into v. A member that v does not have is a mistake.
func (q *request) decode(v any) error {
	text, err := q.call.ReadJSON(bodyCost)
	if err == nil {
		err = strictjson.Decode(text, v)
	}
	switch large := new(guard.TooLarge); {
	case err == nil || errors.Is(err, kerr.RequestTimedOut):
		return err
	case errors.As(err, &large):
		return fail(http.StatusRequestEntityTooLarge, "%v", err)
	}
	return fail(http.StatusBadRequest, "the request can't be read as JSON: %v", err)
}

// query returns the parameters of a request that takes the known ones, as input.CheckQuery names them.
func (q *request) query(known ...string) (url.Values, error) {
	if err := input.CheckQuery(q.call.Header(), q.URL, known...); err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "%v", err)
	}
	return q.URL.Query(), nil
}

// Error is the answer to a request that failed.
type Error struct {
	// Message says what failed, and what to do next. Code is the name of Kafka's error code, or "".
	Message string `json:"error"`
	Code    string `json:"code,omitempty"`
	status  int
}

func (e *Error) Error() string { return e.Message }

func fail(status int, format string, args ...any) *Error {
	return &Error{Message: fmt.Sprintf(format, args...), status: status}
}

// errNoChange is the error for a body without anything to change, which a mistake has made empty.
var errNoChange = fail(http.StatusUnprocessableEntity, "the request does not say what to change")

// errorOf returns the answer for an error. from is the client that gets it.
func errorOf(err error, from *auth.Client) *Error {
	if e := new(Error); errors.As(err, &e) {
		return e
	}
	err = inOurWords(err)
	if down, ok := errors.AsType[inprocess.UnreachableError](err); ok {
		return fail(http.StatusServiceUnavailable, "This request needs node %d, which does not respond. Try again in a moment.", down.Node)
	}
	e := model.ErrorOf(err)
	answer := &Error{Message: e.Message, Code: e.Name, status: http.StatusInternalServerError}
	switch kerr.TypedErrorForCode(e.Code) {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, kerr.DelegationTokenAuthorizationFailed:
		if answer.status = http.StatusForbidden; from.Principal == auth.Anonymous {
			answer.status = http.StatusUnauthorized
		}
	case kerr.SaslAuthenticationFailed:
		answer.status = http.StatusUnauthorized
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.GroupIDNotFound, kerr.ResourceNotFound, kerr.TransactionalIDNotFound:
		answer.status = http.StatusNotFound
	case kerr.TopicAlreadyExists, kerr.NonEmptyGroup, kerr.ReassignmentInProgress, kerr.NoReassignmentInProgress:
		answer.status = http.StatusConflict
	case kerr.InvalidTopicException, kerr.InvalidRequest, kerr.InvalidGroupID, kerr.InvalidPartitions, kerr.InvalidReplicationFactor,
		kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidReplicaAssignment, kerr.OffsetOutOfRange, kerr.InvalidRecord,
		kerr.MessageTooLarge, kerr.UnsupportedVersion, kerr.UnacceptableCredential:
		answer.status = http.StatusUnprocessableEntity
	default:
		if e.Retriable {
			answer.status = http.StatusServiceUnavailable
		}
	}
	return answer
}

// adminErr completes an error that Kafka's protocol answers with a code and, for some requests, a text.
func adminErr(what string, err error, text string) error {
	if err == nil {
		return nil
	}
	if coded := new(kerr.Error); errors.As(err, &coded) {
		if text == "" {
			text = coded.Description
		}
		return msg.Errorf(coded, "%s: %s", what, text)
	}
	return fmt.Errorf("%s: %w", what, err)
}

func replyError(w http.ResponseWriter, e *Error) { reply(w, e.status, e) }

// answerTimeout is how long a client may take to receive an answer.
const answerTimeout = time.Minute

// limitAnswer keeps a client that reads nothing from holding an answer in memory for ever.
func limitAnswer(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(clock.System().Now().Add(answerTimeout)) // fails only where there is no connection
}

func reply(w http.ResponseWriter, status int, v any) {
	limitAnswer(w)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // fails only if the client is gone
}
