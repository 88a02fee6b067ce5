//go:build e2e

package guards

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// maxHTTPBytes is the largest body of any route. Routes with a lower limit get what they accept. maxURLBytes leaves room for headers.
	maxHTTPBytes, maxURLBytes = 4 << 20, 15 << 10
	// consumer begins the routes of a REST consumer.
	consumer = "/consumers/{group}/instances/{consumer}"
	login    = "POST /console/api/login"
)

// httpEntries returns the HTTP routes, and fails the test for one whose body or reads are unknown.
func httpEntries(t *testing.T) (all []entry) {
	routes := httpRoutes(t)
	for _, route := range slices.Concat(slices.Collect(maps.Keys(httpBodies)), slices.Collect(maps.Keys(httpReads))) {
		if !slices.Contains(routes, route) {
			t.Errorf("there are inputs for %s, which is not among the routes in the source", route)
		}
	}
	for _, route := range routes {
		inputs := urlInputs(route)
		own, known := httpBodies[route]
		if method, _, _ := strings.Cut(route, " "); !known && method != http.MethodGet && method != http.MethodDelete {
			t.Errorf("the route %s has no inputs: add its most expensive bodies to httpBodies", route)
		}
		if known && route != login { // which denies a body without a password
			inputs = append(inputs, httpBodyInputs(route, anyJSON, true)...)
		}
		inputs = append(inputs, httpBodyInputs(route, own, false)...)
		for _, name := range slices.Sorted(maps.Keys(httpReads[route])) {
			inputs = append(inputs, readInputs(name, func(n *node, topic string) sender {
				return routeSender(n, route, topic, httpRequest{query: httpReads[route][name], stream: name == "stream"})
			})...)
		}
		all = append(all, entry{"http " + route, append(inputs, httpTakes(route)...)})
	}
	return all
}

// urlInputs have as many parameters as fit, and the longest names.
func urlInputs(route string) []input {
	const shortWaits = "seconds=1&timeout=1&rate=0&"
	name := existing
	if strings.HasPrefix(route, http.MethodDelete) {
		name = "absent" // other inputs need the topic and its subject
	}
	inputs := []input{{"parameters", true, func(_ *testing.T, n *node, size scale) sender {
		return routeSender(n, route, name, httpRequest{query: string(expand(shortWaits+"<@&>", size.of(maxURLBytes)))})
	}}}
	if wildcards := strings.Count(route, "{"); wildcards > 0 {
		inputs = append(inputs, input{"names", true, func(_ *testing.T, n *node, size scale) sender {
			return routeSender(n, route, strings.Repeat("n", size.of(maxURLBytes)/wildcards), httpRequest{query: shortWaits})
		}})
	}
	return inputs
}

func httpBodyInputs(route string, templates bodies, generic bool) []input {
	return sortedInputs(templates, func(name, template string) input {
		return input{name, generic, func(t *testing.T, n *node, size scale) sender {
			r, topic := httpRequest{body: expand(template, size.of(maxHTTPBytes))}, existing
			switch {
			case strings.Contains(template, `"value_schema"`): // the input is named after its format
				r.contentType, topic = "application/vnd.kafka."+name+".v2+json", name
				n.createTopic(t, topic)
			case strings.HasPrefix(route, "POST /topics/"):
				r.contentType = "application/vnd.kafka.json.v2+json"
			case strings.HasSuffix(route, " /subjects/{subject}/versions"):
				topic = uniqueName() // a schema of another type would be rejected as incompatible
			}
			return routeSender(n, route, topic, r)
		}}
	})
}

var wildcard = regexp.MustCompile(`\{[\w$.]+\}`)

// pathOf fills the wildcards of a pattern. Ids are those of no node, so that none is drained.
func pathOf(pattern, name string) string {
	values := map[string]string{
		"{$}": "", "{partition}": "0", "{number}": "0", "{offset}": "0", "{version}": "1", "{id}": "99", "{node}": "99",
		"{context}": ".context", "{subject}": name + "-value",
	}
	return wildcard.ReplaceAllStringFunc(pattern, func(w string) string {
		if value, ok := values[w]; ok {
			return value
		}
		return name
	})
}

// routeSender sends a request to a route, for the resources of a name. The route of a consumer gets a new one for each request.
func routeSender(n *node, route, name string, r httpRequest) sender {
	method, pattern, _ := strings.Cut(route, " ")
	return func(user string) outcome {
		r := r
		r.method, r.path = method, pathOf(pattern, name)
		if rest, ok := strings.CutPrefix(pattern, consumer); ok {
			group := "/consumers/" + uniqueName()
			own := group + "/instances/c"
			r.path = own + rest
			// If these fail, so does the request.
			n.sendHTTP(user, httpRequest{method: http.MethodPost, path: group,
				body: []byte(`{"name":"c","format":"json","auto.offset.reset":"earliest"}`)}, requestDeadline)
			defer n.sendHTTP(user, httpRequest{method: http.MethodDelete, path: own}, requestDeadline)
			if rest != "/subscription" {
				n.sendHTTP(user, httpRequest{method: http.MethodPost, path: own + "/assignments",
					body: fmt.Appendf(nil, `{"partitions":[{"topic":%q,"partition":0}]}`, name)}, requestDeadline)
			}
		}
		return n.sendHTTP(user, r, requestDeadline)
	}
}

type httpRequest struct {
	method, path, query string
	// contentType is JSON's if it is empty.
	contentType string
	body        []byte
	// stream asks for Server-Sent Events.
	stream bool
}

// doHTTP sends a request on a new connection.
func (n *node) doHTTP(user string, r httpRequest, deadline time.Duration) (*http.Response, error) {
	q, err := http.NewRequest(r.method, "https://"+n.HTTP+r.path+"?"+r.query, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	q.Header.Set("Content-Type", cmp.Or(r.contentType, "application/json"))
	if r.stream {
		q.Header.Set("Accept", "text/event-stream")
	}
	if user != "" {
		q.SetBasicAuth(user, passwordOf(user))
	}
	client := http.Client{
		Transport:     &http.Transport{TLSClientConfig: n.tls, DisableKeepAlives: true},
		Timeout:       deadline,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return client.Do(q)
}

// sendHTTP reads the whole response, and of a stream what precedes the data of its first event.
func (n *node) sendHTTP(user string, r httpRequest, deadline time.Duration) outcome {
	response, err := n.doHTTP(user, r, deadline)
	if err != nil {
		if got := broken(err); got.verdict == hung || len(r.body) == 0 {
			return got
		}
		return outcome{tooLarge, err.Error()} // the node has closed the connection while the body was sent
	}
	defer response.Body.Close()
	var head []byte
	for piece := make([]byte, 100); err == nil && len(head) < 1<<10 && !(r.stream && bytes.Contains(head, []byte("data:"))); {
		var count int
		count, err = response.Body.Read(piece)
		head = append(head, piece[:count]...)
	}
	if err == nil && !r.stream {
		_, err = io.Copy(io.Discard, response.Body)
	}
	if err != nil && err != io.EOF {
		return broken(err)
	}
	return outcome{judgeHTTP(response.StatusCode, head), fmt.Sprintf("%d %q", response.StatusCode, head)}
}

func judgeHTTP(status int, body []byte) verdict {
	switch {
	case status < http.StatusBadRequest:
		return succeeded
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return denied
	case status == http.StatusRequestEntityTooLarge || bytes.Contains(body, []byte("request body too large")):
		return tooLarge
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		return dropped
	}
	return invalid
}
