package stall

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// connectionPatience is how long connections have to fail.
	connectionPatience = 3 * time.Second
	// longestPoll is the longest time for which a command lets a broker hold a fetch. A group's first rebalance is delayed for less.
	longestPoll = 5 * time.Second
	// connecting stands for the dial and the handshakes, where a request has its key.
	connecting kmsg.Key = -1
)

// broker has franz-go's name for it: an id, or seed_N.
type broker struct{ address, name string }

func brokerOf(m kgo.BrokerMetadata) broker {
	return broker{net.JoinHostPort(m.Host, strconv.Itoa(int(m.Port))), kgo.NodeName(m.NodeID)}
}

func (b broker) isBootstrap() bool { return strings.HasPrefix(b.name, "seed") }

func (b broker) String() string {
	if b.isBootstrap() {
		return "the bootstrap address " + b.address
	}
	return fmt.Sprintf("broker %s at %s", b.name, b.address)
}

func (b broker) explainUnreachable(why any) string {
	advice := "check that it runs, and that this client can reach the address that it advertises (advertised.listeners)"
	if b.isBootstrap() {
		advice = "check that a broker listens there"
	}
	return fmt.Sprintf("can't connect to %s: %v; %s", b, why, advice)
}

// attempt stands for all concurrent ones of a kind. It ends with the first of them, so it can only underestimate a wait.
type attempt struct {
	broker
	key kmsg.Key
}

// isHandshake reports whether a request is a part of connecting. Its success does not show that the connection can be used.
func isHandshake(key kmsg.Key) bool {
	return key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate
}

func (a attempt) limit() time.Duration {
	switch a.key {
	case kmsg.Fetch, kmsg.ShareFetch, kmsg.JoinGroup, kmsg.SyncGroup:
		return longestPoll + patience
	}
	if a.isBootstrap() { // an idle consumer gets a response meanwhile, which shows that it does not need this address
		return longestPoll + time.Second
	}
	return patience
}

func (a attempt) explainSilence() string {
	silence := fmt.Sprintf("no response for %s", a.limit())
	switch a.key {
	case connecting:
		return a.explainUnreachable(silence)
	case kmsg.JoinGroup, kmsg.SyncGroup:
		return fmt.Sprintf("%s to %s from %s; a rebalance waits for all members, and for one that was killed until its session times out",
			silence, a.key.Name(), a.broker)
	case kmsg.ListOffsets:
		return fmt.Sprintf("%s to %s from %s; it may be overloaded, paused or cut off, or a search by time waits for the object store",
			silence, a.key.Name(), a.broker)
	}
	return fmt.Sprintf("%s to %s from %s; it may be overloaded, paused or cut off", silence, a.key.Name(), a.broker)
}

func (w *Watcher) beginConnection(address, name string) {
	w.begin(attempt{broker{address, name}, connecting})
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *Watcher) OnBrokerConnect(m kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	w.end(attempt{brokerOf(m), connecting}, err)
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (w *Watcher) OnBrokerWrite(m kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && !isHandshake(kmsg.Key(key)) {
		w.begin(attempt{brokerOf(m), kmsg.Key(key)})
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (w *Watcher) OnBrokerE2E(m kgo.BrokerMetadata, key int16, request kgo.BrokerE2E) {
	if !isHandshake(kmsg.Key(key)) {
		w.end(attempt{brokerOf(m), kmsg.Key(key)}, request.Err())
	}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (w *Watcher) OnBrokerThrottle(m kgo.BrokerMetadata, pause time.Duration, _ bool) {
	if pause >= patience {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.say("quota", fmt.Sprintf("%s throttles this client for %s, since it exceeds a quota", brokerOf(m), pause.Round(time.Second)))
	}
}

func (w *Watcher) begin(a attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending[a] != nil {
		return
	}
	var timer *time.Timer
	since := time.Now()
	timer = time.AfterFunc(a.limit(), func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.pending[a] == timer && w.isNeeded(a.broker, since) {
			w.say(a.address, a.explainSilence())
		}
	})
	w.pending[a] = timer
}

func (w *Watcher) end(a attempt, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if timer := w.pending[a]; timer != nil {
		timer.Stop()
		delete(w.pending, a)
	}
	switch {
	case err == nil && a.key != connecting:
		w.responded = time.Now()
		delete(w.failing, a.address)
	case err == nil, errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrClientClosed):
	case w.keepsFailing(a.address, connectionPatience) && w.isNeeded(a.broker, w.failing[a.address].first):
		if guess, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok { // it blames TLS or SASL, but proxies close connections too
			err = fmt.Errorf("the connection was closed without a response (%w)", guess.Unwrap())
		}
		w.say(a.address, a.explainUnreachable(err))
	}
}

// isNeeded is false for a bootstrap address while others respond: franz-go tries it now and then, but does not depend on it.
func (w *Watcher) isNeeded(b broker, failingSince time.Time) bool {
	return !b.isBootstrap() || !w.responded.After(failingSince)
}
