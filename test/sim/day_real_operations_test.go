package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe/troupe/test/process"
)

// realOperation is something that happens to real nodes, or to all their clients. Of its cost, only planned counts.
type realOperation struct {
	operation
	// run begins at a node, and returns when all nodes run again. An error ends the day.
	run func(r *realDay, first *realNode) error
	// nodesAway is how many nodes it takes away at a time.
	nodesAway int
}

// The names of the operations that only real days have.
const opUpgrade, opRollback, opCrowd, opFull = "upgrade", "rollback", "crowd", "full node"

var realOperations = []*realOperation{
	{operation{name: opRestart, cost: cleanStop}, (*realDay).restart, 1},
	{operation{name: opUpgrade, cost: cleanStop, includes: []string{opRestart}}, (*realDay).upgrade, 1},
	{operation{name: opRollback, cost: cleanStop, includes: []string{opRestart}}, (*realDay).rollBack, 1},
	{operation{name: opDeploy, cost: routine}, (*realDay).deploy, 0},
	{operation{name: opKill, cost: failure}, (*realDay).kill, 1},
	{operation{name: opFreeze, cost: failure}, (*realDay).freeze, 1},
	{operation{name: opCrowd, cost: failure}, (*realDay).crowdNode, 0},
	{operation{name: opFull, cost: failure, includes: []string{opBalance}}, (*realDay).fillNode, 0},
}

// findRealOperation returns the operation with a name, or nil. A pair has one that is not planned, and any other that begins soon after it.
func findRealOperation(name string) *realOperation {
	firstName, secondName, isPair := strings.Cut(name, pairSeparator)
	i := slices.IndexFunc(realOperations, func(o *realOperation) bool { return o.name == firstName })
	if i < 0 {
		return nil
	}
	first := realOperations[i]
	if !isPair {
		return first
	}
	second := findRealOperation(secondName)
	if first.planned || second == nil || second == first || strings.Contains(secondName, pairSeparator) {
		return nil
	}
	both := operation{name: name, cost: failure, includes: slices.Concat(first.includes, second.includes)}
	if first.nodesAway+second.nodesAway > 1 {
		both.includes = append(both.includes, opSeveral)
	}
	return &realOperation{both, func(r *realDay, n *realNode) error {
		result := make(chan error)
		go func() { result <- first.run(r, n) }()
		time.Sleep(pairDelay(r.plan.dice(), name))
		return errors.Join(second.run(r, r.after(n, 1)), <-result)
	}, first.nodesAway + second.nodesAway}
}

func (r *realDay) drawNode(name string) *realNode {
	return r.nodes[r.plan.dice().draw(len(r.nodes), "node for "+name)]
}

func (r *realDay) after(n *realNode, places int) *realNode {
	return r.nodes[(n.id-1+places)%len(r.nodes)]
}

func (r *realDay) restart(first *realNode) error { return r.roll(first, "", func(*realNode) {}) }

// upgrade keeps the way back, as docs/operate/upgrades.md says.
func (r *realDay) upgrade(first *realNode) error {
	return r.roll(first, " with the new binary", func(n *realNode) {
		process.Binary(r.tested)(n.Node)
		process.OnlyArgs(append(slices.Clone(n.args), "--set", "auto.feature.upgrade.enable=false")...)(n.Node)
	})
}

func (r *realDay) rollBack(first *realNode) error {
	return r.roll(first, " with the previous release", func(n *realNode) {
		process.Binary(r.previous)(n.Node)
		process.OnlyArgs(n.args...)(n.Node)
	})
}

// roll is the manual's rolling restart. So in a pair, the second node waits for the end of the fault.
func (r *realDay) roll(first *realNode, how string, change func(*realNode)) error {
	for i := range r.nodes {
		n := r.after(first, i)
		n.taken.Lock()
		r.note("node %d is told to stop", n.id)
		err := n.Stop()
		r.note("node %d has stopped", n.id)
		change(n)
		err = errors.Join(err, n.TryRestart())
		r.note("node %d is back%s", n.id, how)
		n.taken.Unlock()
		if err = errors.Join(err, r.awaitHealth(n)); err != nil {
			return err
		}
	}
	return nil
}

func (r *realDay) deploy(*realNode) error {
	r.note("all consumers are replaced")
	r.each((*day).deploy)
	return nil
}

// realOutage is the least time for which a node is killed or frozen. Its partitions move meanwhile.
const realOutage = 15 * time.Second

func (r *realDay) kill(n *realNode) error {
	return r.fail(n, "is killed", syscall.SIGKILL, func() error {
		<-n.Exited()
		return n.TryRestart()
	})
}

func (r *realDay) freeze(n *realNode) error {
	return r.fail(n, "is frozen", syscall.SIGSTOP, func() error { return n.Signal(syscall.SIGCONT) })
}

// fail holds a fault until the health check has noticed it. That asks a node which no pair takes away meanwhile.
func (r *realDay) fail(n *realNode, what string, signal syscall.Signal, comeBack func() error) error {
	n.taken.Lock()
	defer n.taken.Unlock()
	r.note("node %d %s", n.id, what)
	over := time.After(realOutage)
	err := errors.Join(n.Signal(signal), r.awaitFailedCheck(r.after(n, 2)))
	<-over
	err = errors.Join(err, comeBack())
	r.note("node %d is back", n.id)
	return err
}

func (r *realDay) awaitFailedCheck(asked *realNode) error {
	for began := time.Now(); time.Since(began) < hangLimit; time.Sleep(time.Second) {
		_, err := r.troupe("cluster", "check", asked.HTTP)
		if err == nil {
			continue
		}
		if _, err := r.troupe("cluster", "check-node", asked.HTTP); err == nil { // so it was a verdict, and no mistake of the command
			r.note("troupe cluster check fails")
			return nil
		}
	}
	return fmt.Errorf("troupe cluster check at node %d: got no failure for %v of a fault, want one", asked.id, hangLimit)
}

// awaitHealth fails at once for a node that has ended by itself.
func (r *realDay) awaitHealth(asked *realNode) error {
	for _, n := range r.nodes {
		if n.taken.TryLock() {
			runs := n.Runs()
			n.taken.Unlock()
			if !runs {
				return fmt.Errorf("node %d has ended with exit code %d", n.id, n.ExitCode())
			}
		}
	}
	_, err := r.troupe("cluster", "check", "--wait", hangLimit.String(), asked.HTTP)
	return err
}
