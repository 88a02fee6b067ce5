package sim

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim/internal/proxy"
	"github.com/troupe/troupe/test/sim/internal/subprocess"
)

// commandInstance is a run of the command, with a proxy of its own.
type commandInstance struct {
	stage *commandStage
	trial *trial
	// name is that of the slot, with a number after a restart.
	slot, name string
	tree       *subprocess.Tree
	proxy      *proxy.Proxy
	reports    *http.Server
	// writes holds back Produce requests and reports over HTTP.
	writes  proxy.Gate
	printed lastLines
	// gone is closed when the processes have exited, and all that follows from it is noted.
	gone    chan struct{}
	inspect sync.Once
	// connected is true from the first request on, and consumes from the first join or fetch. relayed is subprocess.Tree.IsRelayed.
	connected, consumes, relayed atomic.Bool
	killed, stopping, crashed    atomic.Bool
	// joining is true from a JoinGroup until the following SyncGroup.
	joining atomic.Bool
	// excused is true once it has had a fault or an error, after which exiting is a valid reaction.
	excused atomic.Bool
	// hadOutage is true if it has run in one.
	hadOutage atomic.Bool
	// usesLibrdkafka is true if a client has said so, and reconnected from a reconnection until it next adds offsets to a transaction.
	usesLibrdkafka, reconnected atomic.Bool
	// transactionTimeout is that of its last transactional producer.
	transactionTimeout atomic.Int64
	// missingTopic is the last topic that it has requested and not found.
	missingTopic atomic.Pointer[string]

	mu       sync.Mutex
	unfreeze func()
	// uncommitted has the ids of the results in its open transaction.
	uncommitted []string
	// away is true while it is paused or disconnected, and expired once its members are to be removed.
	away, expired bool
	members       map[commandMember]bool
	positions     map[client.TopicPartition]readPosition
}

// commandMember is a member of a group. keepsPlace is true for a static one that its successor can replace.
type commandMember struct {
	group, id  string
	keepsPlace bool
}

const (
	// stopTimeout is Kubernetes' default time between SIGTERM and SIGKILL.
	stopTimeout = 30 * time.Second
	// staticSession is how long a static member's place is kept.
	staticSession = 6 * time.Second
)

func (s *commandStage) start(slot string) appInstance {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trial.exitIfOver()
	i := &commandInstance{
		stage: s, trial: s.trial, slot: slot, name: slot, gone: make(chan struct{}),
		members: map[commandMember]bool{}, positions: map[client.TopicPartition]readPosition{},
	}
	if n := len(inSlot(s.instances, slot)); n > 0 {
		i.name = fmt.Sprint(slot, "#", n+1)
	}
	s.trial.timeline.add("%s starts", i.name)
	if err := i.launch(); err != nil {
		s.trial.abort("%v", err)
	}
	s.instances = append(s.instances, i)
	return i
}

func inSlot(all []*commandInstance, slot string) []*commandInstance {
	return slices.DeleteFunc(slices.Clone(all), func(i *commandInstance) bool { return i.slot != slot })
}

func (i *commandInstance) launch() error {
	s := i.stage
	reports, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if i.proxy, err = proxy.Listen(); err != nil {
		reports.Close()
		return err
	}
	address := i.proxy.Addr()
	o := subprocess.Options{Port: address.Port, Stdout: i.readLine, Stderr: i.readErrorLine, Env: append(s.environment(address.String()),
		"TROUPE_SIM_INSTANCE="+i.slot, "TROUPE_SIM_URL=http://"+reports.Addr().String()+"/")}
	fill := strings.NewReplacer("{{bootstrap}}", address.String(), "{{registry}}", s.broker.registryURL(), "{{instance}}", i.slot).Replace
	for _, arg := range s.command.Args {
		o.Args = append(o.Args, fill(arg))
	}
	for _, variable := range s.command.Env {
		o.Env = append(o.Env, fill(variable))
	}
	if i.tree, err = subprocess.Start(o); err != nil {
		reports.Close()
		i.proxy.Close()
		return err
	}
	i.reports = &http.Server{Handler: http.HandlerFunc(i.serveReport)}
	go i.reports.Serve(reports)
	go i.proxy.Serve(proxy.Options{
		Broker: s.broker.node.KafkaAddr(), ClientID: instanceHost + i.name, Handle: i.handle,
		Identify: func(clientID string) { s.trial.timeline.sawClient(i.name, clientID) },
		Invalid: func() {
			s.fail("instance %s does not speak Kafka's protocol in plain text: turn TLS off, as with security.protocol=PLAINTEXT", i.name)
		},
	})
	go i.awaitExit()
	return nil
}

func (i *commandInstance) awaitExit() {
	status := i.exitStatus()
	if !i.killed.Load() {
		i.note("exits (" + status + ")")
		time.Sleep(deliveryTime) // what it has sent last still arrives
	}
	i.proxy.Close()
	i.reports.Close()
	i.stage.addDoubts(i)
	close(i.gone)
	i.stage.broker.abortTransactions(i)
	i.removeMembers()
}

func (i *commandInstance) exitStatus() string {
	return cmp.Or(i.tree.Wait(), errors.New("exit status 0")).Error()
}

func (i *commandInstance) note(what string) {
	i.trial.timeline.addEvent(timelineEvent{text: i.name + " " + what, instance: i.name})
}

func (i *commandInstance) label() string           { return i.name }
func (i *commandInstance) exited() <-chan struct{} { return i.gone }
func (i *commandInstance) isKilled() bool          { return i.killed.Load() }
func (i *commandInstance) reap()                   {}
func (i *commandInstance) awaitStop()              { <-i.gone }

// Kill implements appInstance. The instance is paused first, so that it can't react to the loss of its connections.
func (i *commandInstance) Kill() {
	if !i.tree.HasExited() && !i.killed.Swap(true) {
		i.freeze()
		i.tree.Pause()
		i.tree.Drain()
		i.note(string(killInstance))
		i.endProcesses()
	}
	<-i.gone
}

func (i *commandInstance) endProcesses() {
	if i.relayed.Load() {
		i.tree.KillClients(i.proxy.Close)
	}
	i.tree.Kill()
}

func (i *commandInstance) beginStop() {
	i.stopping.Store(true)
	i.note(string(stopInstance))
	done := i.tree.Terminate()
	go func() {
		if !i.stage.awaitPatiently(stopTimeout, done) {
			i.note(fmt.Sprintf("has not exited %v after SIGTERM", stopTimeout))
			i.Kill()
		} else if !i.trial.await(time.Second, i.tree.HasExited) {
			i.endProcesses() // a wrapper has outlived the application
		}
	}()
}

// Pause implements appInstance.
func (i *commandInstance) Pause() {
	i.freeze()
	i.tree.Pause()
	i.setAway(true, string(pauseInstance))
}

// Resume implements appInstance.
func (i *commandInstance) Resume() {
	i.setAway(false, "is resumed")
	i.tree.Resume()
	i.thaw()
}

// Disconnect implements appInstance.
func (i *commandInstance) Disconnect() {
	i.setAway(true, string(disconnectInstance))
	i.proxy.Disconnect()
}

// Reconnect implements appInstance.
func (i *commandInstance) Reconnect() {
	i.setAway(false, "is reconnected")
	i.reconnected.Store(true)
	i.proxy.Reconnect()
}

func (i *commandInstance) setAway(away bool, event string) {
	if i.tree.HasExited() {
		return
	}
	i.note(event)
	if away {
		i.stage.addDelayed(i, i.unreported())
	}
	i.excused.Store(true)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.away, i.expired = away, false
}

func (i *commandInstance) isAway() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.away
}

func (i *commandInstance) freeze() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.unfreeze == nil {
		i.unfreeze = i.proxy.Traffic.Shut()
	}
}

func (i *commandInstance) thaw() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.unfreeze != nil && !i.killed.Load() {
		i.unfreeze()
		i.unfreeze = nil
	}
}

// holdWrites holds back whatever makes a record count as processed. Holding relayed output would only delay the reports.
func (i *commandInstance) holdWrites() (release func()) {
	open := i.writes.Shut()
	if !i.stage.readsLines() || i.relayed.Load() {
		return open
	}
	resume := i.tree.HoldOutput()
	return func() { resume(); open() }
}

func (i *commandInstance) slowDown(d time.Duration) {
	i.note(slowWritesNote)
	time.AfterFunc(d, i.holdWrites())
}

func (i *commandInstance) enterOutage(*outage) {
	i.excused.Store(true)
	i.hadOutage.Store(true)
}

// holdReports lets an instance hang in its next printed report. That waits for a delivery of records, since an instance which can't print
// may never start. Others that hang with these records may have stored them.
func (i *commandInstance) holdReports(o *outage, delivered []*inputRecord) {
	release := i.holdWrites()
	go func() { <-o.over; release() }()
	isElsewhere := func(r *inputRecord) bool { return !slices.Contains(delivered, r) }
	for _, other := range i.stage.running() {
		if other != i {
			i.stage.addDelayed(other, slices.DeleteFunc(other.unreported(), isElsewhere))
		}
	}
}

// expireSession leaves an instance alone that is stopping, as that still sends heartbeats. Its members are removed when it exits.
func (i *commandInstance) expireSession() {
	if i.isAway() {
		i.removeMembers()
	}
}

// removeMembers removes the instance's members from their groups, also those whose join is answered later.
func (i *commandInstance) removeMembers() {
	i.mu.Lock()
	members := i.members
	i.members, i.expired = map[commandMember]bool{}, true
	i.mu.Unlock()
	for m := range members {
		remove := func() {
			if i.stage.broker.removeMember(m) {
				i.note("is removed from its group, as after its session timeout")
			}
		}
		if m.keepsPlace && i.tree.HasExited() {
			time.AfterFunc(staticSession, remove)
		} else {
			remove()
		}
	}
}

func (i *commandInstance) addMember(m commandMember) {
	if m.id == "" {
		return
	}
	i.mu.Lock()
	i.members[m] = true
	expired := i.expired
	i.mu.Unlock()
	if expired {
		i.removeMembers()
	}
}
