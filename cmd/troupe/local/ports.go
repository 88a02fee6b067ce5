package local

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"syscall"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// Free ports are looked for from a first port in this range. All derived ports then lie above the defaults of serve, and below those
// of outgoing connections, one of which could take the port of a node that is down.
const firstSparePort, sparePorts = 14_000, 700

const conflictAdvice = "stop the other process, or choose other ports with --port and another directory with --data"

// address returns the address of node i's listener, by its offset from the Kafka port.
func (l *local) address(i, offset int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(l.port+(i-1)*cli.PortStep+offset))
}

// checkPorts returns an error if a port of the cluster is in use. It runs before any node starts and creates its directory.
func (l *local) checkPorts() error {
	if l.linked {
		p := l.pair()
		return cmp.Or(p.source.checkPorts(), p.target.checkPorts())
	}
	for i := range l.nodes {
		for _, offset := range cli.PortOffsets {
			listener, err := net.Listen("tcp", l.address(i+1, offset))
			switch {
			case err == nil:
				_ = listener.Close() // it was only tried
			case !errors.Is(err, syscall.EADDRINUSE):
				return fmt.Errorf("%s did not start: %w; choose other ports with --port", l.nodeName(i+1), err)
			case l.demo:
				return fmt.Errorf("%s did not start: %w; without --port, the demo picks free ports", l.nodeName(i+1), err)
			default:
				return fmt.Errorf("%s did not start: %w; %s", l.nodeName(i+1), err, conflictAdvice)
			}
		}
	}
	return nil
}

// pickPorts chooses a first port with which all ports of the cluster are free. The search begins at random, so that two clusters that
// start at the same moment choose differently.
func (l *local) pickPorts() error {
	for _, n := range rand.Perm(sparePorts) {
		if l.port = firstSparePort + n; l.checkPorts() == nil {
			return nil
		}
	}
	return fmt.Errorf("found no free ports from %d to %d: choose others with --port", firstSparePort, firstSparePort+sparePorts-1)
}

// withLocalAdvice replaces the advice in a node's error about a port or directory that is in use. The node names the flags of serve.
func withLocalAdvice(text string) string {
	for _, conflict := range []string{syscall.EADDRINUSE.Error(), "in use by another process"} {
		if cause, _, found := strings.Cut(text, conflict); found {
			return cause + conflict + "; " + conflictAdvice
		}
	}
	return text
}
