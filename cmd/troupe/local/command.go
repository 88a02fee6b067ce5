package local

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/serve"
)

// local is a cluster of processes on this machine. Node i, counted from 1, uses the ports of the first node plus
// (i-1)*cli.PortStep.
type local struct {
	nodes   int
	data    string
	port    int
	restart time.Duration
	set     map[string]string
	secure  bool
	httpTLS string
	demo    bool
	linked  bool
	// objectStore is "" for a directory in data.
	objectStore string
	// name is that of one of the two clusters of --linked, or "".
	name string

	out, err io.Writer
	// mu prevents the output of different nodes from mixing. It also guards pids, the process ids by node.
	mu   *sync.Mutex
	pids map[int]int
}

const maxLocal = 9

func Command(s cli.Shell) *cobra.Command {
	l := &local{out: s.Out, err: s.Err, mu: new(sync.Mutex), pids: map[int]int{}}
	c := &cobra.Command{
		Use:   "local",
		Short: "Run a cluster on this machine, for development",
		Long: "local starts a cluster of nodes, each in a process of its own, and stops them when it is interrupted. When all nodes\n" +
			"serve clients, it prints a table of them and one line, `ready bootstrap=HOST:PORT,… data=DIR`. Each node logs to\n" +
			"DIR/nodeN.log. To test how your clients handle a failure, kill a node by its process id. It is restarted after\n" +
			"--restart-after.\n\n" +
			"With --demo, the cluster runs a workload to look at: orders with a schema, a healthy consumer group, a slow one, one that\n" +
			"waits for an open transaction, and a stream processing application. It prints the console's URL and five commands to\n" +
			"try. It picks free ports, and a temporary directory that it removes when it exits.\n\n" +
			"With --linked, it starts two clusters of --nodes each, in DIR/east and DIR/west, and the link dr from east to west. The\n" +
			"ports of west are 10 higher. It creates the topic orders, and prints the commands to rehearse a switchover, a failover\n" +
			"and a failback. The ready line has the addresses of the link's source, and then `target=HOST:PORT,…`. With --demo, the\n" +
			"workload runs in east, without the application and the open transaction, for which a switchover would wait.",
		Example: "  troupe local --demo\n  troupe local --linked --demo\n  troupe local --nodes 5 --port 19092 --data /tmp/cluster",
		Args:    cli.Arguments(cobra.NoArgs),
	}
	f := c.Flags()
	f.IntVar(&l.nodes, "nodes", 3, "number of `nodes`, from 1 to 9")
	f.StringVar(&l.data, "data", "./data", "`directory` with a data directory for each node")
	f.IntVar(&l.port, "port", 9092,
		"the first node's `port` for Kafka clients; each next node's is 100 higher, and the other listeners keep their "+
			"distance from it: NATS -4870, NATS routes -2870, HTTP -1012, peers +1")
	f.DurationVar(&l.restart, "restart-after", 5*time.Second,
		"how long to wait before a node that has died is restarted; 0 means that it is not")
	f.Var(configflag.Assignments{Values: &l.set}, "set", "a Kafka broker config for all nodes, `KEY=VALUE`; repeat for more")
	f.BoolVar(&l.secure, "secure", false,
		"enable TLS, authentication and ACLs; creates certificates and an administrator, and shows how to connect")
	f.BoolVar(&l.demo, "demo", false, "run a demo workload, on free ports unless --port is given, and in a temporary directory")
	f.BoolVar(&l.linked, "linked", false, "start two clusters with a link between them, to rehearse a switchover and a failover")
	f.StringVar(&l.objectStore, "object-store", "", serve.ObjectStoreUsage+" (default: objects in --data)")
	f.StringVar(&l.httpTLS, "http-tls", "accept", "with --secure, "+serve.HTTPTLSUsage)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := l.check(); err != nil {
			return cli.Misuse(err)
		}
		if dir, err := filepath.Abs(l.data); err == nil && input.CheckPath(filepath.Join(l.data, "node")) != nil {
			l.data = dir // the nodes would get it without the ./ that tells it from a URL
		}
		if err := serve.CheckConfigs(l.set, s.Lookup, l.err); err != nil {
			return err
		}
		ctx, end := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer end()
		if l.demo {
			return l.runDemo(ctx, f)
		}
		if l.linked {
			p := l.pair()
			return p.run(ctx, p.linkAndShow)
		}
		return l.run(ctx, func(context.Context) error {
			l.show(l.showLogin)
			return nil
		})
	}
	return c
}

func (l *local) check() error {
	if l.nodes < 1 || l.nodes > maxLocal {
		return fmt.Errorf("nodes %d: want 1 to %d", l.nodes, maxLocal)
	}
	if l.linked && l.secure {
		return errors.New("--linked runs without TLS and authentication: remove --secure or --linked")
	}
	if l.httpTLS != "accept" && (l.httpTLS != "require" || !l.secure) {
		return fmt.Errorf("http-tls %s: want accept, or require together with --secure", l.httpTLS)
	}
	if most := 65535 - maxLocal*cli.PortStep; l.port < cli.LowestPort || l.port > most {
		return fmt.Errorf("port %d: want %d to %d", l.port, cli.LowestPort, most)
	}
	return nil
}

// arguments returns the command line of node i.
func (l *local) arguments(i int) []string {
	var seeds []string
	for j := range l.nodes {
		seeds = append(seeds, l.address(j+1, cli.PeerPort))
	}
	kafka := l.address(i, 0)
	if l.secure {
		kafka = "SASL_SSL=" + kafka
	}
	args := []string{
		"serve", "--node-id", strconv.Itoa(i), "--data", l.nodeDir(i), "--kafka", kafka, "--http",
		l.address(i, cli.HTTPPort), "--peer", l.address(i, cli.PeerPort), "--nats-routes",
		l.address(i, cli.RoutesPort),
		"--nats", l.address(i, cli.NATSPort), "--seeds", strings.Join(seeds, ","), "--object-store", cmp.Or(l.objectStore, l.objectsDir()),
	}
	if l.secure {
		args = append(args, l.secureArguments()...)
	} else {
		args = append(args, "--peer-tls", "off") // --set may make clients authenticate
	}
	if l.objectStore == "" {
		// A copy of the directory has a store of its own. So the port is left open, and another --port does not suspend deletion.
		args = append(args, "--peer-advertise", "127.0.0.1:0")
	}
	if l.demo {
		args = append(args, "--commit-log-size", demoCommitLog)
	}
	for _, pair := range configflag.Pairs(l.set) {
		args = append(args, "--set", pair)
	}
	return args
}

// run keeps the nodes running until ctx ends or use fails. It calls use when all nodes serve clients.
func (l *local) run(ctx context.Context, use func(context.Context) error) error {
	if err := l.checkPorts(); err != nil {
		return err
	}
	if err := os.MkdirAll(l.objectsDir(), 0o750); err != nil {
		return fmt.Errorf("creating directory %s: %w", l.data, err)
	}
	if l.secure {
		if err := l.secureNodes(); err != nil {
			return fmt.Errorf("securing the cluster: %w", err)
		}
	} else if _, err := os.Stat(l.usersFile()); err == nil {
		return cli.Misusef("%s has a cluster that was started with --secure, and enforces ACLs: add --secure, or choose another "+
			"directory with --data", l.data)
	}
	l.warnOfOmittedNodes()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var ready, running sync.WaitGroup
	ready.Add(l.nodes)
	for i := range l.nodes {
		running.Go(func() {
			done := sync.OnceFunc(ready.Done)
			defer done() // after stop, so that a cluster with a failed node is not shown as ready
			if err := l.keep(ctx, i+1, done); err != nil {
				stop(err)
			}
		})
	}
	l.awaitNodes(&ready)
	if ctx.Err() == nil {
		if err := use(ctx); err != nil {
			stop(err)
		}
	}
	running.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// show prints the addresses of the nodes, then what advice prints, and then the ready line.
func (l *local) show(advice func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// An error means that nobody reads the output. The nodes keep running.
	_ = cli.Table(l.out, append([][]string{strings.Fields(nodeColumns)}, l.nodeRows()...))
	advice()
	_, _ = fmt.Fprintf(l.out, "ready bootstrap=%s data=%s\n", strings.Join(l.bootstrap(), ","), serve.Quoted(l.data))
}

const nodeColumns = "NODE PID KAFKA NATS HTTP PEER LOG"

// nodeRows returns the nodeColumns of each node. The caller holds the lock.
func (l *local) nodeRows() (rows [][]string) {
	for i := range l.nodes {
		n := i + 1
		rows = append(rows, []string{
			strconv.Itoa(n), strconv.Itoa(l.pids[n]), l.address(n, 0), l.address(n, cli.NATSPort), l.address(n, cli.HTTPPort),
			l.address(n, cli.PeerPort), l.logFile(n),
		})
	}
	return rows
}

// nodeName returns what messages call node i.
func (l *local) nodeName(i int) string {
	if l.name == "" {
		return fmt.Sprint("node ", i)
	}
	return fmt.Sprintf("node %d of %s", i, l.name)
}

func (l *local) bootstrap() []string {
	var all []string
	for i := range l.nodes {
		all = append(all, l.address(i+1, 0))
	}
	return all
}

// keep runs node i, and restarts it when it has died. ready is called when the node serves for the first time.
func (l *local) keep(ctx context.Context, i int, ready func()) error {
	for served := false; ; {
		state, was, err := l.runOnce(ctx, i, func(pid int) {
			if l.serves(i, pid); served {
				l.say(l.out, "%s serves again pid=%d", l.nodeName(i), pid)
			}
			ready()
		})
		served = served || was
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case !served:
			return fmt.Errorf("%s did not start (%s); the last line of its log %s is: %s", l.nodeName(i), state, l.logFile(i),
				withLocalAdvice(l.lastWords(i)))
		case l.restart == 0:
			l.say(l.err, "%s died (%s); it is not restarted", l.nodeName(i), state)
			<-ctx.Done()
			return nil
		}
		l.say(l.err, "%s died (%s); it is started again in %s", l.nodeName(i), state, l.restart)
		again := time.NewTimer(l.restart)
		select {
		case <-again.C:
		case <-ctx.Done():
			again.Stop()
			return nil
		}
	}
}

func (l *local) serves(i, pid int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pids[i] = pid
}

// lastWords returns the last line of a node's log.
func (l *local) lastWords(i int) string {
	text, err := os.ReadFile(l.logFile(i))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}

func (l *local) objectsDir() string { return filepath.Join(l.data, "objects") }

func (l *local) nodeDir(i int) string { return filepath.Join(l.data, fmt.Sprint("node", i)) }

func (l *local) logFile(i int) string { return filepath.Join(l.data, fmt.Sprintf("node%d.log", i)) }

// runOnce runs node i until it ends, by itself or because ctx ended. It returns the state of the process, and whether
// the node had served clients. ready is called with the process id when it does.
func (l *local) runOnce(ctx context.Context, i int, ready func(pid int)) (state *os.ProcessState, served bool, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, false, fmt.Errorf("finding the path of this program: %w", err)
	}
	log, err := os.OpenFile(l.logFile(i), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	if err != nil {
		return nil, false, fmt.Errorf("opening the log of node %d: %w", i, err)
	}
	defer log.Close()
	// When ctx ends, the node gets enough time for an orderly stop.
	node := exec.CommandContext(ctx, self, l.arguments(i)...)
	node.Cancel = func() error {
		err := node.Process.Signal(syscall.SIGTERM)
		_ = node.Process.Signal(syscall.SIGCONT) // for a node that is frozen; it fails if the node has exited
		return err
	}
	node.WaitDelay = serve.StopWithin + time.Second
	node.Stderr = log
	detach(node)
	out, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		return nil, false, fmt.Errorf("starting node %d: %w", i, err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "ready ") {
			served = true
			ready(node.Process.Pid)
		}
	}
	// The process state says how the node ended; the error of Wait adds nothing.
	_ = node.Wait()
	return node.ProcessState, served, nil
}

func (l *local) say(to io.Writer, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// An error means that nobody reads the output. The nodes keep running.
	_, _ = fmt.Fprintf(to, format+"\n", args...)
}
