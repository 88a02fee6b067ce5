package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/cmd/demo"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// demoCommitLog is the size of each node's commit log. The default would be most of what the demo has on disk.
const demoCommitLog = "16MiB"

// runDemo runs the cluster with the demo's workload until ctx ends, and then removes its directory.
func (l *local) runDemo(ctx context.Context, flags *pflag.FlagSet) (err error) {
	switch {
	case l.secure:
		return cli.Misusef("--demo runs without TLS and authentication: remove --secure or --demo")
	case flags.Changed("data"):
		return cli.Misusef("--demo uses a temporary directory and removes it: remove --data, and set TMPDIR to choose its place")
	case !flags.Changed("port"):
		if err := l.pickPorts(); err != nil {
			return err
		}
	}
	// A terminal that is closed must not leave the directory behind.
	ctx, restoreSignals := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer restoreSignals()
	if l.data, err = os.MkdirTemp("", "troupe-demo-"); err != nil {
		return fmt.Errorf("creating the demo's directory: %w; set TMPDIR to a directory that you can write to", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(l.data)) }()
	configs := demo.BrokerConfigs()
	maps.Copy(configs, l.set)
	l.set = configs
	if l.linked {
		p := l.pair()
		return p.run(ctx, p.runDemo)
	}
	return l.run(ctx, func(ctx context.Context) error {
		return demo.Run(ctx, demo.Options{
			Bootstrap: l.bootstrap(), Registry: l.consoleURL(), Ready: func() { l.show(l.showDemo) }, Warn: l.warnOfDemo,
		})
	})
}

// runDemo runs the workload in the source, and creates the link once the topics exist.
func (p *linkedPair) runDemo(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	l := p.source
	err := demo.Run(ctx, demo.Options{
		Bootstrap: l.bootstrap(), Registry: l.consoleURL(), WithoutTransactions: true,
		Ready: func() {
			if err := p.linkAndShow(ctx); err != nil {
				stop(err)
			}
		},
		Warn: func(err error) {
			if errors.Is(err, kerr.InvalidRecord) {
				err = fmt.Errorf("%s rejects producers while it follows the other cluster", l.name)
			}
			l.warnOfDemo(err)
		},
	})
	return cmp.Or(err, context.Cause(ctx))
}

func (l *local) warnOfDemo(err error) { l.say(l.err, "demo: %v; retrying", err) }

func (l *local) consoleURL() string { return "http://" + l.address(1, cli.HTTPPort) }

// showDemo prints the console's URL and the things to try. The caller holds the lock.
func (l *local) showDemo() {
	troupe := cli.ShellWord(programName())
	bootstrap, operator := "--bootstrap "+l.address(1, 0), "--operator "+l.address(1, cli.HTTPPort)
	fmt.Fprintf(l.out, "\nConsole: %s\n\nTry these in another terminal:\n", l.consoleURL())
	for i, try := range []struct{ what, line string }{
		{"Read the newest orders, decoded with their schema",
			fmt.Sprintf("%s consume %s --last 5 --decode %s --registry %s", troupe, demo.Orders, bootstrap, l.consoleURL())},
		{"Find out why a group falls behind", fmt.Sprintf("%s group why %s %s %s", troupe, demo.SlowGroup, bootstrap, operator)},
		{"Find out what a stuck group waits for", fmt.Sprintf("%s group why %s %s %s", troupe, demo.BlockedGroup, bootstrap, operator)},
		{"Fork a topic, without copying its records",
			fmt.Sprintf("%s topic fork %s %s-test %s %s", troupe, demo.Orders, demo.Orders, bootstrap, operator)},
		{fmt.Sprintf("Kill node %d, and watch the console", l.nodes), fmt.Sprintf("kill -9 %d", l.pids[l.nodes])},
	} {
		fmt.Fprintf(l.out, "%d. %s:\n     %s\n", i+1, try.what, try.line)
	}
	fmt.Fprint(l.out, "\nCtrl-C stops the demo and removes its data.\n")
}

// programName returns what runs this program in another terminal: troupe if the PATH leads to it, or else its path.
func programName() string {
	self, err := os.Executable()
	if err != nil {
		return "troupe"
	}
	found, _ := exec.LookPath("troupe") // "" if there is none, which Stat rejects
	a, errA := os.Stat(self)
	b, errB := os.Stat(found)
	if errA == nil && errB == nil && os.SameFile(a, b) {
		return "troupe"
	}
	return self
}
