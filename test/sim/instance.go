package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/sim/internal/proxy"
)

// Instance is a running copy of an application, which stands for a process on a machine of its own. Its methods are safe for
// concurrent use. Faults have no effect on an instance that was killed.
//
// If the application returns an error or panics, the test fails. Errors after Kill are ignored, and Stop returns those after it.
type Instance struct {
	scenario *Scenario
	trial    *trial // nil unless Search has started the instance
	name     string
	machine  *brokersim.Machine
	// alive ends with errKilled. The application's context ends with it, or by stop.
	alive  context.Context
	die    context.CancelCauseFunc
	stop   context.CancelFunc
	diedAt time.Time // set before alive ends
	dialed atomic.Bool
	// err is the application's result, once returned is closed.
	returned chan struct{}
	err      error
}

// errKilled is a context.Canceled, so that applications take it for the end of their context.
var errKilled = fmt.Errorf("the instance was killed: %w", context.Canceled)

// instanceKey is the key of the Instance in the application's context.
type instanceKey struct{}

// Start starts an instance of an application with a Go client that is connected over NATS, and closed when app returns. app must return
// when its context ends. The name appears in the timeline; if it is used again, as for a restart, it gets a number. opts configure the
// client, except for its name and dialer.
func (s *Scenario) Start(name string, app func(ctx context.Context, c client.Client) error, opts ...client.Option) *Instance {
	return s.start(name, nil, withClient(s.cluster.NATSURL(), app, opts))
}

// StartKafka is like Start, with a client that uses Kafka's protocol. It needs go test -tags synctests.
func (s *Scenario) StartKafka(name string, app func(ctx context.Context, c client.Client) error, opts ...client.Option) *Instance {
	return s.start(name, nil, withClient(s.kafkaURL(), app, opts))
}

func (s *Scenario) kafkaURL() string { return "kafka://" + strings.Join(s.cluster.Brokers(), ",") }

// Endpoint is how an instance reaches the simulated cluster.
type Endpoint struct {
	// Brokers are the nodes' addresses for Kafka clients, and NATS is their URL for NATS clients.
	Brokers []string
	NATS    string
	// Name is the instance's name. A NATS client needs it, as with client.WithName, for the timeline and Partitions to recognize it.
	Name string
	// Dial must open all connections, as with kgo.Dialer or client.WithDialer. The addresses exist only there.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	instance *Instance
}

// StartRaw is like Start, for an application that creates and closes its clients itself. Kafka's protocol needs go test -tags synctests.
//
//	s.StartRaw("a", func(ctx context.Context, e sim.Endpoint) error {
//		cl, err := kgo.NewClient(e.FranzOptions(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
func (s *Scenario) StartRaw(name string, app func(ctx context.Context, e Endpoint) error) *Instance {
	return s.start(name, nil, withEndpoint(app))
}

// instanceMain is what an instance runs.
type instanceMain func(context.Context, *Instance) error

func withEndpoint(app func(context.Context, Endpoint) error) instanceMain {
	return func(ctx context.Context, i *Instance) error {
		c := i.scenario.cluster
		return app(ctx, Endpoint{Brokers: c.Brokers(), NATS: c.NATSURL(), Name: i.name, Dial: i.dial, instance: i})
	}
}

func (s *Scenario) start(name string, x *trial, app instanceMain) *Instance {
	i := &Instance{scenario: s, trial: x, name: name, returned: make(chan struct{})}
	i.alive, i.die = context.WithCancelCause(context.WithValue(context.Background(), instanceKey{}, i))
	var ctx context.Context
	ctx, i.stop = context.WithCancel(i.alive)
	s.inTurn(func() {
		if s.names[name]++; s.names[name] > 1 {
			i.name = fmt.Sprint(name, "#", s.names[name])
		}
		var disturb func(*brokersim.NATSMessage) *brokersim.NATSMessage
		if x != nil {
			disturb = i.disturbNATS
		}
		i.machine = s.cluster.NamedMachine(instanceHost+i.name, disturb)
		s.instances = append(s.instances, i)
		s.timeline.add("%s starts", i.name)
		go i.run(ctx, app)
	})
	return i
}

func (i *Instance) run(ctx context.Context, app instanceMain) {
	defer close(i.returned)
	defer i.stop()
	defer i.reportPanic(&i.err)
	i.err = app(ctx, i)
	switch s := i.scenario; {
	case i.alive.Err() != nil:
	case i.err != nil && ctx.Err() == nil:
		i.note("fails: " + i.err.Error())
		if i.trial == nil { // Search restarts it
			s.fail("instance %s failed: %v", i.name, i.err)
		}
	default:
		i.note("has returned")
	}
}

// note adds an event of the whole instance to the timeline.
func (i *Instance) note(what string) {
	i.scenario.timeline.addEvent(timelineEvent{text: i.name + " " + what, instance: i.name})
}

// reportPanic turns a panic of the application into a failure of the test, and into *err. It must be deferred.
func (i *Instance) reportPanic(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("panic: %v", r)
		i.scenario.timeline.add("%s panics: %v", i.name, r)
		i.scenario.fail("instance %s panicked: %v\n\n%s", i.name, r, debug.Stack())
	}
}

// dial implements Endpoint.Dial. Without the build tag, franz-go would hang in some runs only, so its absence fails all of them.
func (i *Instance) dial(ctx context.Context, network, host string) (net.Conn, error) {
	i.dialed.Store(true)
	isKafka := slices.Contains(i.scenario.cluster.Brokers(), host)
	if !franzLocksAreVirtual && isKafka {
		err := errors.New("franz-go waits for mutexes, which stops virtual time, unless it is built with: go test -tags synctests")
		i.scenario.fail("instance %s uses Kafka's protocol: %v", i.name, err)
		return nil, err
	}
	conn, err := i.machine.Dial(ctx, network, host)
	if err == nil && i.trial != nil && isKafka {
		conn = proxy.Intercept(watchedConn{conn, i}, i.disturbKafka)
	}
	return conn, err
}

// Kill ends the instance as SIGKILL does. It cuts the connections, so that the instance can neither commit nor leave its groups, and
// then ends the application's context and those of its handlers.
//
// Go can't stop a goroutine, so the application must not change the test's state after that: see Work. The test fails if a handler of
// the client from Start takes time after Kill and then succeeds.
func (i *Instance) Kill() { i.inject("is killed", i.kill) }

func (i *Instance) kill() {
	if i.alive.Err() == nil {
		i.machine.Kill()
		i.diedAt = time.Now()
		i.die(errKilled)
		i.machine.DropHeld()
		i.machine.Resume()
	}
}

// Stop shuts the instance down in good order, as SIGTERM does: it resumes the instance, ends the application's context, and waits for
// it to return. The result is the application's error, unless that is context.Canceled or the instance was killed.
func (i *Instance) Stop() error {
	i.inject("is told to stop", func() { i.machine.Resume(); i.stop() })
	i.awaitStop()
	if i.alive.Err() != nil || errors.Is(i.err, context.Canceled) {
		return nil
	}
	return i.err
}

// awaitStop ends the run if an instance that was told to stop does not return.
func (i *Instance) awaitStop() {
	if !i.awaitReturn() {
		i.scenario.fail("instance %s has not returned %v after its context ended", i.name, shutdownTimeout)
		<-i.scenario.over
	}
	i.scenario.exitIfOver()
}

// Pause stalls the instance until Resume, like a long garbage collection or a suspended machine. Its connections stay open, and what is
// sent over them in either direction arrives after Resume. Work does not return, and the client from Start delivers no message. Other
// code and timers keep running.
func (i *Instance) Pause() { i.inject("is paused", i.machine.Pause) }

// Resume ends Pause.
func (i *Instance) Resume() { i.inject("is resumed", i.machine.Resume) }

// Disconnect closes the instance's connections, and makes new ones fail until Reconnect. The instance keeps running, and handles the
// messages that it has already received.
func (i *Instance) Disconnect() { i.inject("is disconnected", i.machine.Disconnect) }

// Reconnect ends Disconnect.
func (i *Instance) Reconnect() { i.inject("is reconnected", i.machine.Reconnect) }

func (i *Instance) inject(event string, fault func()) {
	i.scenario.inTurn(func() {
		if i.alive.Err() == nil {
			i.note(event)
			fault()
		}
	})
}

// Partitions returns the partitions that the coordinator of a group has assigned to the instance, in order. A killed instance keeps
// them until its session times out.
func (i *Instance) Partitions(group string) []client.TopicPartition {
	return i.scenario.timeline.partitionsOf(group, i.name)
}

func (i *Instance) hasReturned() bool { return hasExited(i) }

// awaitReturn reports whether the application returns within shutdownTimeout.
func (i *Instance) awaitReturn() bool {
	select {
	case <-i.returned:
	case <-time.After(shutdownTimeout):
	}
	return i.hasReturned()
}

// awaitRunning waits while the instance is paused. It returns errKilled if the instance was killed.
func (i *Instance) awaitRunning() error {
	i.machine.AwaitResume(i.alive)
	return context.Cause(i.alive)
}

// Work stands for work of an instance that takes the time d, such as a write to a database. Call it right before the application, or a
// fake that it uses, changes the test's state, and make the change only if it returns nil:
//
//	if err := sim.Work(ctx, 100*time.Millisecond); err != nil {
//		return err
//	}
//	billed.Store(order, true)
//
// It returns an error if the instance is killed or ctx ends meanwhile, and it does not return while the instance is paused. ctx must be
// derived from the context of the application or of one of its handlers.
func Work(ctx context.Context, d time.Duration) error {
	i, ok := ctx.Value(instanceKey{}).(*Instance)
	if !ok {
		return noteStrayCall(errors.New("sim.Work: the context belongs to no instance: pass the one that the application or its handler " +
			"was given"))
	}
	err := ctx.Err()
	if err == nil {
		select {
		case <-time.After(d):
		case <-ctx.Done():
			err = ctx.Err()
		case <-i.alive.Done():
		}
	}
	if killed := i.awaitRunning(); killed != nil {
		return killed
	}
	return err
}
