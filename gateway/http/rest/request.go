package rest

import (
	"errors"
	"math"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/gateway/strictjson"
)

// maxBodyValues is the limit of the array elements and object members in a body without records.
const maxBodyValues = 500_000

// plainCost is the memory for a body without records: its values, and the request to the group that they become.
var plainCost = guard.Cost{PerByte: 16, PerValue: 400, Depth: math.MaxInt, MaxValues: maxBodyValues}

// The content types of the REST Proxy v2. Bodies with records name their format.
const (
	typeV2     = "application/vnd.kafka.v2+json"
	typeJSON   = "application/json"
	typePrefix = "application/vnd.kafka."
	typeSuffix = ".v2+json"
)

var typesV2 = []string{typeV2, typeJSON}

// request is a request with what its handler needs.
type request struct {
	*http.Request
	api    *API
	call   *guard.Call
	client *auth.Client
	// answerType is the content type that the client accepts.
	answerType string
	// framing is set by readFraming.
	framing schemajson.Framing
	// begun is set once a part of the response has been sent.
	begun bool
	// recordErr is the first error of a published record.
	recordErr error
}

func (q *request) reader() *fetch.Reader { return q.api.o.Broker().Reader() }

// body returns the whole body, and reserves the memory for decoding it.
func (q *request) body(cost guard.Cost) ([]byte, error) {
	text, err := q.call.ReadJSON(cost)
	return text, bodyError(err)
}

// dropBody ignores the body of a request that needs none. Until it is there, its client has no time without limit.
func (q *request) dropBody() error { return bodyError(q.call.DiscardBody()) }

func bodyError(err error) error {
	switch large := new(guard.TooLarge); {
	case err == nil || errors.Is(err, kerr.RequestTimedOut):
		return err
	case errors.As(err, &large):
		return fail(http.StatusRequestEntityTooLarge, "%v", err)
	}
	return fail(http.StatusBadRequest, "%v", err)
}

// decode reads the request's JSON into v, as input.Decode does. An empty body leaves v as it is.
func (q *request) decode(v any) error {
	if _, err := q.format(typesV2...); err != nil {
		return err
	}
	text, err := q.body(plainCost)
	if err != nil {
		return err
	}
	return unmarshal(q.call.Header(), text, v)
}

func unmarshal(response http.Header, text []byte, v any) error {
	if err := input.Decode(response, text, v); err != nil && !errors.Is(err, strictjson.ErrEmpty) {
		return fail(http.StatusUnprocessableEntity, "invalid body: %v", err)
	}
	return nil
}

// warn adds a warning to the response, about a part of the request that does not have the effect that its client expects.
func (q *request) warn(format string, args ...any) { input.Warn(q.call.Header(), format, args...) }

// format returns the format of records that the body's content type names, "" if it is one of the plain types.
func (q *request) format(plain ...string) (string, error) {
	given := q.Header.Get("Content-Type")
	kind, _, err := mime.ParseMediaType(given)
	if given == "" {
		return "", nil
	}
	for _, p := range plain {
		if err == nil && kind == p {
			return "", nil
		}
	}
	if format := formatOf(kind); err == nil && format != "" {
		return format, nil
	}
	return "", fail(http.StatusUnsupportedMediaType, "the body has the type %.100q, and this request takes %s", given,
		strings.Join(plain, " or "))
}

// formatOf returns the format that a content type names, or "".
func formatOf(kind string) string {
	format, ok := strings.CutPrefix(kind, typePrefix)
	format, is := strings.CutSuffix(format, typeSuffix)
	if !ok || !is {
		return ""
	}
	return format
}

// partition returns the partition that the path names.
func (q *request) partition() (int32, error) { return partitionNumber(q.PathValue("partition")) }

func partitionNumber(text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return 0, fail(codeNoPartition, "%.40q is not the number of a partition", text)
	}
	return int32(n), nil
}

// negotiate returns the first of the types that the Accept headers allow.
func negotiate(accept, types []string) (string, error) {
	if len(accept) == 0 {
		return types[0], nil
	}
	for _, one := range strings.Split(strings.Join(accept, ","), ",") {
		kind, parameters, err := mime.ParseMediaType(strings.TrimSpace(one))
		if q, _ := strconv.ParseFloat(parameters["q"], 64); err != nil || parameters["q"] != "" && q == 0 {
			continue
		}
		if kind == "*/*" || kind == "application/*" || types[0] == typeV2 && formatOf(kind) != "" {
			return types[0], nil
		}
		for _, t := range types {
			if kind == t {
				return t, nil
			}
		}
	}
	return "", fail(http.StatusNotAcceptable, "the request accepts %.200q, but the response can only be %s", strings.Join(accept, ", "),
		strings.Join(types, " or "))
}
