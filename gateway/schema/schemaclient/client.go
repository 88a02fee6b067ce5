package schemaclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	contentType = "application/vnd.schemaregistry.v1+json"
	// defaultTimeout outlasts the 15 seconds for which a node waits for a leader of the registry's topic.
	defaultTimeout = 30 * time.Second
	// rounds is how often each URL is tried, and firstBackoff the pause after the first round, which then doubles.
	rounds       = 3
	firstBackoff = 100 * time.Millisecond
	// responseLimit is far above the largest schema that a registry accepts.
	responseLimit = 32 << 20
)

// Config says where a registry is, and how to authenticate.
type Config struct {
	// URLs are those of one registry, separated by commas. Credentials in one of them are used for all.
	URLs           string
	User, Password string
	Token          func(context.Context) (string, error)
	TLS            *tls.Config
	Dial           func(ctx context.Context, network, address string) (net.Conn, error)
	// Transport, if it is set, carries the requests in place of connections.
	Transport http.RoundTripper
	// Timeout is that of one attempt.
	Timeout time.Duration
}

// Client sends requests to a registry. It is safe for concurrent use.
type Client struct {
	config Config
	urls   []string // without credentials
	http   http.Client
	// current is the index of the URL that responded last.
	current atomic.Int32
}

// ParseURLs parses a list of URLs. Its errors don't quote them, as they may have a password.
func ParseURLs(list string) (all []*url.URL, err error) {
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "?#") ||
			strings.Contains(u.Path, "@") {
			return nil, errors.New("invalid URL of the schema registry: want http://HOST:PORT or https://HOST:PORT, or several " +
				"separated by commas; percent-encode special characters in a password")
		}
		all = append(all, u)
	}
	return all, nil
}

// New returns a client. It sends no request.
func New(config Config) (*Client, error) {
	all, err := ParseURLs(config.URLs)
	if err != nil {
		return nil, err
	}
	c := &Client{}
	for _, u := range all {
		if password, _ := u.User.Password(); u.User != nil && config.User == "" {
			config.User, config.Password = u.User.Username(), password
		} else if u.User != nil && (config.User != u.User.Username() || config.Password != password) {
			return nil, errors.New("the schema registry has two different users or passwords: give its credentials once")
		}
		u.User = nil
		if config.TLS != nil && u.Scheme != "https" {
			return nil, fmt.Errorf("TLS is configured, and the schema registry's URL is %s: want https://", u)
		}
		c.urls = append(c.urls, u.String())
	}
	if config.User != "" && config.Token != nil {
		return nil, errors.New("the schema registry has a password and a token: give one of them")
	}
	if config.Timeout <= 0 {
		config.Timeout = defaultTimeout
	}
	transport := &http.Transport{TLSClientConfig: config.TLS.Clone(), DialContext: config.Dial, IdleConnTimeout: 30 * time.Second}
	if config.Dial == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}
	// A redirect would take the credentials to an address that the user has not chosen.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.config, c.http = config, http.Client{Transport: transport, CheckRedirect: stay}
	if config.Transport != nil {
		c.http.Transport = config.Transport
	}
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// String returns the URLs, without credentials.
func (c *Client) String() string { return strings.Join(c.urls, ",") }

// Error is an error response of a registry.
type Error struct {
	// Status is the HTTP status.
	Status int `json:"-"`
	// Code is Confluent's error code, such as 40401 for an unknown subject. It is 0 if the response has none.
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s (error %d)", e.Message, cmp.Or(e.Code, e.Status))
}

// Error codes that clients act on.
const (
	Denied             = 40301
	SubjectNotFound    = 40401
	SchemaNotFound     = 40403
	SubjectSoftDeleted = 40404
	VersionSoftDeleted = 40406
	LevelNotFound      = 40408
)

// HasCode reports whether an error is a response with one of these codes.
func HasCode(err error, codes ...int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// Do sends a request with a JSON body, if that is not nil, and decodes the response. After a failure that may be temporary, it tries the
// other URLs, and then all of them again. A DELETE is repeated only if it was never sent, since it may not be idempotent.
func (c *Client) Do(ctx context.Context, method, path string, body, response any) (err error) {
	var encoded []byte
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return err
		}
	}
	first := int(c.current.Load())
	for attempt := range rounds * len(c.urls) {
		if attempt > 0 && attempt%len(c.urls) == 0 {
			select {
			case <-time.After(firstBackoff << (attempt/len(c.urls) - 1)):
			case <-ctx.Done():
				return fmt.Errorf("%w; before that: %w", ctx.Err(), err)
			}
		}
		at := (first + attempt) % len(c.urls)
		if err = c.attempt(ctx, method, c.urls[at], path, encoded, response); ctx.Err() != nil {
			return err
		}
		if !retriable(method, err) {
			c.current.Store(int32(at))
			break
		}
	}
	return err
}

// ErrUnreachable is wrapped by the errors of requests that got no response.
var ErrUnreachable = errors.New("no response from the schema registry")

func retriable(method string, err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	e, responded := errors.AsType[*Error](err)
	return method != http.MethodDelete && (errors.Is(err, ErrUnreachable) ||
		responded && (e.Status >= 500 || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout))
}

func (c *Client) attempt(ctx context.Context, method, base, path string, body []byte, response any) error {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Header.Set("Accept", contentType+", application/json")
	q.Header.Set("Content-Type", contentType)
	q.Header.Set("Confluent-Accept-Unknown-Properties", "true") // or responses may lack the rules
	if err := c.authenticate(q); err != nil {
		return err
	}
	r, err := c.http.Do(q)
	if err != nil {
		return fmt.Errorf("%w at %s: %w", ErrUnreachable, base, cmp.Or(errors.Unwrap(err), err))
	}
	defer r.Body.Close()
	text, err := io.ReadAll(io.LimitReader(r.Body, responseLimit+1))
	switch {
	case err != nil:
		return fmt.Errorf("%w at %s: %w", ErrUnreachable, base, err)
	case len(text) > responseLimit:
		return fmt.Errorf("the response of %s is larger than %d MiB", base, responseLimit>>20)
	case r.StatusCode/100 != 2:
		return errorOf(base, r, text)
	case json.Unmarshal(text, response) != nil:
		return fmt.Errorf("invalid response from %s: got %.60q, want the JSON of a schema registry; check the URL", base, text)
	}
	return nil
}

func (c *Client) authenticate(q *http.Request) error {
	if c.config.User != "" {
		q.SetBasicAuth(c.config.User, c.config.Password)
	}
	if c.config.Token != nil {
		token, err := c.config.Token(q.Context())
		if err != nil {
			return fmt.Errorf("getting a token for the schema registry: %w", err)
		}
		q.Header.Set("Authorization", "Bearer "+token)
	}
	return nil
}

func errorOf(base string, r *http.Response, text []byte) *Error {
	e := &Error{Status: r.StatusCode}
	if json.Unmarshal(text, e) == nil && e.Message != "" {
		return e
	}
	e.Code, e.Message = 0, fmt.Sprintf("%s responded with %s, %.100q", base, r.Status, bytes.TrimSpace(text))
	var ofNode struct{ Error string } // a node rejects credentials before its registry sees the request
	if json.Unmarshal(text, &ofNode) == nil && ofNode.Error != "" {
		e.Message = fmt.Sprintf("%s: %.300s", base, ofNode.Error)
	}
	if to := r.Header.Get("Location"); to != "" {
		e.Message = fmt.Sprintf("%s redirects to %.200q, and redirects are not followed: use the schema registry's own URL", base, to)
	}
	return e
}
