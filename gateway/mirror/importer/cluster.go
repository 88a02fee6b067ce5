package importer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
)

// cluster is the source or the target. It knows what to tell the administrator when that cluster denies or delays a request.
type cluster struct {
	name    string
	isOwn   bool
	ofLink  bool
	timeout time.Duration
	clock   clock.Clock

	mu       sync.Mutex
	throttle time.Duration // the last delay that a quota has demanded
	resumes  time.Time     // when it ends
	shrunk   int           // how often fetchBytes is halved
}

func (c *cluster) user() string {
	if c.ofLink {
		return "the link's user"
	}
	return "the import's user"
}

// denial is the error of a request that lacks a permission.
type denial struct {
	cluster    *cluster
	permission string
	code       *kerr.Error
}

func (d *denial) Error() string {
	return fmt.Sprintf("%s denies %s %s (%s)", d.cluster.name, d.cluster.user(), d.permission, d.code.Message)
}

// Unwrap hides the codes of the source, for which the command line would advise `troupe acl add`.
func (d *denial) Unwrap() error {
	if d.cluster.isOwn {
		return d.code
	}
	return nil
}

func isDenial(err error) bool { return errors.As(err, new(*denial)) }

// explain names the permission that a request needs, if it has failed for lack of one.
func (c *cluster) explain(err error, permission string) error {
	for _, code := range []*kerr.Error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed} {
		if errors.Is(err, code) {
			return &denial{c, permission, code}
		}
	}
	return err
}

// throttleNotice is how long a quota is reported after its delay has ended: longer than the time between two lines of progress.
const throttleNotice = 15 * time.Second

// quotaProblem describes the quota that has delayed requests lately, or returns "".
func (c *cluster) quotaProblem() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clock.Now().Sub(c.resumes) > throttleNotice {
		return ""
	}
	quotas := "consumer_byte_rate"
	if c.isOwn {
		quotas = "producer_byte_rate, " + quotas
	}
	return fmt.Sprintf("a quota of %s delays requests by %v: raise %s or request_percentage for %s", c.name, c.throttle, quotas, c.user())
}

// request sends a request to a node. A client sends nothing while a quota's delay lasts, so the timeout begins after it.
func (c *cluster) request(ctx context.Context, client *kgo.Client, node int32, q kmsg.Request) (kmsg.Response, error) {
	if node < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	c.mu.Lock()
	patience := 2*c.timeout + max(c.resumes.Sub(c.clock.Now()), 0)
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r, err := client.Broker(int(node)).Request(ctx, q)
	if throttled, ok := r.(kmsg.ThrottleResponse); ok && err == nil {
		millis, _ := throttled.Throttle()
		c.noteThrottle(time.Duration(millis) * time.Millisecond)
	}
	return r, err
}

func (c *cluster) noteThrottle(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if resumes := c.clock.Now().Add(delay); delay > 0 && resumes.After(c.resumes) {
		c.throttle, c.resumes = delay, resumes
	}
}

const (
	// fetchBytes is the size of a response to a fetch. A single batch may be larger.
	fetchBytes = 8 << 20
	// halvings is how often a quota can halve that size.
	halvings = 9
)

// fetch sends a read_committed fetch. Kafka withholds the records of a response that exceeds a quota, and older brokers do so for ever
// if the response is larger than the quota's window. So fetches shrink while that happens.
func (c *cluster) fetch(ctx context.Context, client *kgo.Client, node int32, q *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	c.mu.Lock()
	q.MinBytes, q.MaxBytes, q.IsolationLevel = 1, min(q.MaxBytes, fetchBytes>>c.shrunk), 1
	c.mu.Unlock()
	response, err := c.request(ctx, client, node, q)
	if err != nil {
		return nil, err
	}
	r := response.(*kmsg.FetchResponse)
	c.resize(r)
	return r, kerr.ErrorForCode(r.ErrorCode)
}

func (c *cluster) resize(r *kmsg.FetchResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if isWithheld(r) {
		c.shrunk = min(c.shrunk+1, halvings)
	} else if c.clock.Now().Sub(c.resumes) > throttleNotice {
		c.shrunk = 0
	}
}

// isWithheld reports whether a response is empty because of a quota.
func isWithheld(r *kmsg.FetchResponse) bool { return r.ThrottleMillis > 0 && len(r.Topics) == 0 }
