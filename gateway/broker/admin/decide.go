package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/route"
)

const (
	// controllerAgain is the delay before a request that no controller has accepted is tried again.
	controllerAgain = 50 * time.Millisecond
	// answerPatience is how long an answer may take before it is looked for.
	answerPatience = 2 * time.Second
	// imageWait limits how long the answer of another node's controller is held back until this node's image shows
	// the change. imageAgain is the interval at which the image is checked.
	imageWait  = 2 * time.Second
	imageAgain = 2 * time.Millisecond
)

// Options configure a Client.
type Options struct {
	// At finds the controller of any node.
	At msg.Locate
	// Directory knows the leader of the metadata log.
	Directory route.Leaders
	// Image returns this node's image of the cluster. It may be called from any goroutine.
	Image func() *metadata.Image
	// Configs resolves the configs of topics.
	Configs configs.Node
	Clock   clock.Clock
	// Health is nodehealth.Monitor.Status, or nil. Unlike the image, it is current on a node whose disk hangs.
	Health func(msg.NodeID) (nodehealth.Status, bool)
	// Audit gets the changes that clients request. It may be nil.
	Audit *audit.Log
	// Name is different for all clients of a cluster that exist at the same time.
	Name string
}

// Client sends admin requests. It is safe for concurrent use.
type Client struct {
	Options
	// stopping is set by Stop, and stopped when lost answers are not looked for any more.
	stopping, stopped atomic.Bool
	// created is the time of New, in nanoseconds. It distinguishes the client's requests from those before a restart.
	created  int64
	attempts atomic.Uint64
}

// New creates a client.
func New(o Options) *Client { return &Client{Options: o, created: o.Clock.Now().UnixNano()} }

// Router returns the router to the coordinators of all nodes.
func (c *Client) Router() route.Router {
	return route.Router{Image: c.Image, Leaders: c.Directory, At: c.At, Clock: c.Clock}
}

// IsStopping reports whether a node has begun a clean stop.
func (c *Client) IsStopping(node msg.NodeID) bool {
	if c.Health == nil {
		return false
	}
	status, _ := c.Health(node)
	return status.Stopping
}

// nameAttempt returns a name that no other request to the controller has (msg.Completion.Attempt).
func (c *Client) nameAttempt() string {
	return fmt.Sprintf("%s-%x-%x", c.Name, c.created, c.attempts.Add(1))
}

// Stop makes requests that no controller has accepted fail with NOT_CONTROLLER, soon. Requests that a controller has
// accepted are still answered by it. Lost answers are looked for a little longer, as this node may just have been the controller.
func (c *Client) Stop() {
	c.stopping.Store(true)
	c.Clock.AfterFunc(answerPatience, func() { c.stopped.Store(true) })
}

// Request is a request to the controller.
type Request = route.Request

// petition is an admin request that has not been answered.
type petition[Q Request] struct {
	client *Client
	from   auth.Connection
	build  func() Q
	answer func(Q, error)

	mu       sync.Mutex
	over     bool
	deadline clock.Timer
	// turn counts what was decided to do next. It ends what was begun in earlier turns.
	turn int
	// refused is the reason why the last attempt changed nothing; nil while a controller is working on the request.
	refused error
	// sent is the last attempt. missing is set while its answer is looked for, because it was lost or takes long. lost is why
	// it won't come, or nil.
	sent    *sentRequest
	missing bool
	lost    error
	// patience ends when the answer to the last attempt, or to the search for it, takes long.
	patience clock.Timer
}

// sentRequest is an attempt that was sent to a controller.
type sentRequest struct {
	name  string
	after int64 // the offset of this node's image when it was sent
}

// unknownOutcome is the error for a request if nobody can say what became of it.
func unknownOutcome(why error) error {
	text := why.Error()
	if coded, ok := why.(*msg.Error); ok {
		text = coded.Detail
	}
	return msg.Errorf(kerr.RequestTimedOut, "%s; check whether the change was made before you repeat the request", text)
}

// Decide lets the controller carry out a request, and calls answer once: with the controller's answer, when this
// node's image shows the change, or with REQUEST_TIMED_OUT when the timeout passes first. build creates a new request
// for each attempt. If answer gets an error, a controller may still be using the request, so answer must not read it.
func Decide[Q Request](c *Client, timeout time.Duration, build func() Q, answer func(Q, error)) {
	decide(c, nil, timeout, build, answer)
}

// decide is Decide, but makes no further attempt once the client has hung up: it may have repeated its change at another node, and
// undone it since. from may be nil.
func decide[Q Request](c *Client, from auth.Connection, timeout time.Duration, build func() Q, answer func(Q, error)) {
	p := &petition[Q]{client: c, from: from, build: build, answer: answer}
	p.mu.Lock()
	p.deadline = c.Clock.AfterFunc(timeout, func() { p.expire(timeout) })
	p.mu.Unlock()
	p.try(0)
}

// UntilCutOff is the connection of a client that may give up without hanging up. Its change gets no further attempt after a long cut.
type UntilCutOff struct {
	auth.Connection
	WasCutOff func() bool
}

func endedByCut(from auth.Connection) bool {
	limited, is := from.(*UntilCutOff)
	return is && limited.WasCutOff()
}

// DecideFor is Decide for the request of a client, whose changes go to the audit log. A nil client is the node itself.
func DecideFor[Q Request](c *Client, client *auth.Client, timeout time.Duration, build func() Q, answer func(Q, error)) {
	var from auth.Connection
	if client != nil {
		from = client.Connection
	}
	decide(c, from, timeout, build, func(q Q, err error) {
		described := q
		if err != nil && client != nil {
			described = build()
		}
		c.Audit.RecordRequest(client, described, err, func() { answer(q, err) })
	})
}

// Await is Decide for callers that may block.
func Await[Q Request](c *Client, timeout time.Duration, build func() Q) (Q, error) {
	return AwaitFor(c, nil, timeout, build)
}

// AwaitDuring is Await for the change of a client that waits until ctx is cancelled. The caller writes the audit log.
func AwaitDuring[Q Request](ctx context.Context, c *Client, timeout time.Duration, build func() Q) (Q, error) {
	return await(func(answer func(Q, error)) { decide(c, auth.During(ctx), timeout, build, answer) })
}

// AwaitFor is DecideFor for callers that may block.
func AwaitFor[Q Request](c *Client, client *auth.Client, timeout time.Duration, build func() Q) (Q, error) {
	return await(func(answer func(Q, error)) { DecideFor(c, client, timeout, build, answer) })
}

func await[Q Request](send func(answer func(Q, error))) (decided Q, err error) {
	done := make(chan struct{})
	send(func(q Q, failure error) {
		decided, err = q, failure
		close(done)
	})
	<-done
	return decided, err
}

// try sends the request to the present controller, if there is one, or looks for the answer to the last attempt. It does
// nothing if the turn has passed.
func (p *petition[Q]) try(turn int) {
	led, _ := p.client.Directory.Leadership(msg.TopicPartition{Topic: msg.MetadataTopicID})
	if led.Leader == msg.NoNode {
		p.again(turn, errors.New("the metadata log has no known leader, as that needs a majority of its voters"))
		return
	}
	p.mu.Lock()
	if p.over || p.turn != turn {
		p.mu.Unlock()
		return
	}
	p.refused = nil
	var next Request
	if p.missing {
		next = p.newSearch()
	} else {
		next = p.newAttempt(led.Epoch)
	}
	p.mu.Unlock()
	if err := p.client.At(led.Leader, msg.ControllerName).Post(next); err != nil {
		p.again(turn, unreachedError(led.Leader, err))
	}
}

// newAttempt returns the request, to be sent for the first time or again, in an epoch of the metadata log. The caller holds mu.
func (p *petition[Q]) newAttempt(epoch int32) Request {
	q, a := p.build(), &sentRequest{name: p.client.nameAttempt(), after: p.client.Image().Offset()}
	q.Slot().Attempt, q.Slot().AttemptEpoch = a.name, epoch
	q.Slot().Done = func(err error) { p.answered(q, a, err) }
	p.sent, p.lost = a, nil
	p.whenLate(func() { p.search(a) })
	return q
}

// whenLate runs f unless something else is sent within answerPatience. The caller holds mu.
func (p *petition[Q]) whenLate(f func()) {
	if p.patience != nil {
		p.patience.Stop()
	}
	p.patience = p.client.Clock.AfterFunc(answerPatience, f)
}

// newSearch returns the request that looks for the answer to the last attempt. The caller holds mu.
func (p *petition[Q]) newSearch() Request {
	find, turn := &msg.FindAnswer{Of: p.sent.name, After: p.sent.after}, p.turn
	find.Done = func(err error) { p.found(find, turn, err) }
	p.whenLate(func() { p.repeatSearch(turn) })
	return find
}

// unreachedError is the reason if the controller could not be given a request.
func unreachedError(node msg.NodeID, err error) error {
	if errors.Is(err, msg.ErrStopped) {
		return fmt.Errorf("node %d, which led the metadata log last, can't be reached, and a new leader needs a majority of its voters",
			node)
	}
	return err
}

// again schedules another try, after one in the given turn that changed nothing. It does nothing if the turn has passed.
func (p *petition[Q]) again(turn int, why error) {
	p.mu.Lock()
	if p.over || p.turn != turn {
		p.mu.Unlock()
		return
	}
	p.refused = why
	p.turn++
	next := p.turn
	p.mu.Unlock()
	p.client.Clock.AfterFunc(controllerAgain, func() {
		p.mu.Lock()
		over, missing, lost := p.over || p.turn != next, p.missing, p.lost
		p.mu.Unlock()
		switch {
		case over:
		case p.client.stopped.Load() && missing:
			p.fail(unknownOutcome(cmp.Or(lost, errors.New("this node is stopping, and the controller has not responded"))))
		case p.client.stopping.Load() && !missing:
			p.fail(msg.Errorf(kerr.NotController, "this node is stopping; nothing was changed, try another node"))
		case !missing && p.from != nil && p.from.HungUp():
			p.fail(msg.Errorf(kerr.NotController, "the client has disconnected meanwhile; nothing was changed"))
		case !missing && endedByCut(p.from):
			p.fail(msg.Errorf(kerr.NotController, "this node was cut off from the controller for longer than an election, and a client "+
				"that sends no timeout_ms may have given up by now; nothing was changed, try another node"))
		default:
			p.try(next)
		}
	})
}

// search looks for the answer to an attempt that takes long. Its request or its answer may have been lost with a connection.
func (p *petition[Q]) search(a *sentRequest) {
	p.mu.Lock()
	late := !p.over && p.sent == a && p.refused == nil && !p.missing
	if late {
		p.missing = true
		p.turn++
	}
	turn := p.turn
	p.mu.Unlock()
	if late {
		p.try(turn)
	}
}

// repeatSearch sends a search again that takes long: it follows a lost connection, so it is easily lost with the next. The turn stays,
// so that a slow controller's answer to the first still counts.
func (p *petition[Q]) repeatSearch(turn int) {
	led, _ := p.client.Directory.Leadership(msg.TopicPartition{Topic: msg.MetadataTopicID})
	p.mu.Lock()
	if p.over || p.turn != turn || !p.missing {
		p.mu.Unlock()
		return
	}
	find := p.newSearch()
	p.mu.Unlock()
	if led.Leader != msg.NoNode {
		_ = p.client.At(led.Leader, msg.ControllerName).Post(find) // the first search is still answered, at the latest by its timeout
	}
}

// answered handles the answer of a controller. If that node was not the leader, or has stopped, nothing was changed,
// and the request is tried again. If the answer was lost, the next controller is asked for it.
func (p *petition[Q]) answered(q Q, a *sentRequest, err error) {
	unchanged := errors.Is(err, kerr.NotController) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, msg.ErrStopped)
	lost := errors.Is(err, kerr.RequestTimedOut)
	p.mu.Lock()
	current, searching, turn := p.sent == a, p.missing, p.turn
	if current && lost {
		p.lost, p.missing = err, true
	} else if current {
		p.missing = false
	}
	p.mu.Unlock()
	switch {
	case !current || lost && searching:
	case unchanged || lost:
		p.again(turn, err)
	default:
		p.complete(q, err)
	}
}

// found handles what a controller says about the last attempt.
func (p *petition[Q]) found(find *msg.FindAnswer, turn int, err error) {
	unknown := err == nil && find.Outcome == msg.OutcomeUnknown
	p.mu.Lock()
	current, lost := !p.over && p.turn == turn && p.missing, p.lost
	if current && err == nil {
		p.missing = false
	} else if current { // a repeated search must not end the search before again goes on with it
		p.turn++
		turn = p.turn
	}
	if current && err == nil && find.Outcome == msg.NothingChanged {
		p.sent = nil
	}
	p.mu.Unlock()
	switch {
	case !current || unknown && lost == nil: // the answer may still come
	case unknown:
		p.fail(unknownOutcome(lost))
	case err != nil:
		p.again(turn, err)
	case find.Outcome == msg.NothingChanged:
		p.again(turn, errors.New("the request did not reach the controller"))
	default:
		q := p.build()
		q.Slot().Applied = find.Applied
		p.complete(q, remote.SetAnswer(q, find.Answer))
	}
}

// complete passes on the answer of a controller.
func (p *petition[Q]) complete(q Q, err error) {
	p.finish(func() { p.client.awaitImage(q.Slot().Applied, func() { p.answer(q, err) }) })
}

// fail answers the request with an error of this node.
func (p *petition[Q]) fail(err error) {
	var none Q
	p.finish(func() { p.answer(none, err) })
}

// expire answers the request when its timeout has passed. Nothing is sent any more once it is over, so the reason is final.
func (p *petition[Q]) expire(timeout time.Duration) {
	var none Q
	p.finish(func() { p.answer(none, p.timeoutError(timeout)) })
}

func (p *petition[Q]) timeoutError(timeout time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.missing && p.lost != nil:
		return unknownOutcome(p.lost)
	case p.refused != nil && !p.missing:
		return msg.Errorf(kerr.RequestTimedOut, "no controller accepted the request within %s: %v; nothing was changed, try again", timeout,
			p.refused)
	}
	return unknownOutcome(fmt.Errorf("the controller did not respond within %s", timeout))
}

// finish runs f, unless the request has been answered before.
func (p *petition[Q]) finish(f func()) {
	p.mu.Lock()
	over := p.over
	p.over = true
	p.deadline.Stop()
	if p.patience != nil {
		p.patience.Stop()
	}
	p.mu.Unlock()
	if !over {
		f()
	}
}

// awaitImage runs f when this node's image has reached the given offset of the metadata log, or after imageWait: the
// change has been made in any case, and clients of this node see it a little later. An offset of 0 means that nothing
// was changed; then f runs at once.
func (c *Client) awaitImage(offset int64, f func()) {
	reached := func() bool { return offset == 0 || c.Image().Offset() >= offset }
	clock.Until(c.Clock, c.Clock.Now().Add(imageWait), imageAgain, reached, f)
}
