package local

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/demo"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

const (
	// localLink is the name of the link. It and the names of the clusters are those of docs/recover/link-runbook.md.
	localLink = "dr"
	// westPortShift is the distance between the ports of the two clusters. No two of cli.PortOffsets differ by it, modulo cli.PortStep.
	westPortShift = 10
	// linkSetupTimeout limits how long the setup of the link is retried.
	linkSetupTimeout = 2 * time.Minute
)

// linkedPair is the two clusters of --linked. The link copies from source to target, which are east and west unless an earlier run in
// the same directory has reversed it.
type linkedPair struct {
	source, target *local
	data           string
	// state is that of the link at the start.
	state linkapi.State
	// created is set if this run has created the link.
	created bool
}

func (l *local) pair() *linkedPair {
	cluster := func(name string, shift int) *local {
		c := *l
		c.linked, c.name, c.data, c.port, c.pids = false, name, filepath.Join(l.data, name), l.port+shift, map[int]int{}
		return &c
	}
	return &linkedPair{source: cluster("east", 0), target: cluster("west", westPortShift), data: l.data}
}

// run keeps both clusters running until ctx ends or use fails. It calls use when all nodes serve clients.
func (p *linkedPair) run(ctx context.Context, use func(context.Context) error) error {
	east, west := p.source, p.target
	if err := west.checkPorts(); err != nil { // before east creates its directory
		return err
	}
	return east.run(ctx, func(ctx context.Context) error { return west.run(ctx, use) })
}

// linkAndShow sets up the link, and prints the clusters and the commands for a rehearsal.
func (p *linkedPair) linkAndShow(ctx context.Context) error {
	for _, step := range []func(context.Context) error{p.findOrCreateLink, p.awaitLink} {
		if err := retryLinkSetup(ctx, step); err != nil {
			return err
		}
	}
	p.show()
	return nil
}

// retryLinkSetup repeats a step, since nodes that have just started may lack leaders. It does not repeat a misuse.
func retryLinkSetup(ctx context.Context, step func(context.Context) error) error {
	for until := time.Now().Add(linkSetupTimeout); ; clock.Sleep(ctx, clock.System(), 50*time.Millisecond) {
		err := step(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil || cli.IsMisuse(err):
			return err
		case time.Now().After(until):
			return fmt.Errorf("setting up link %s: %w", localLink, err)
		}
	}
}

// findOrCreateLink creates the link, unless one of the clusters has it from an earlier run.
func (p *linkedPair) findOrCreateLink(ctx context.Context) error {
	for _, way := range [][2]*local{{p.source, p.target}, {p.target, p.source}} {
		links, err := way[1].operator().API().Links(ctx)
		if err != nil {
			return err
		}
		n := slices.IndexFunc(links, func(l linkapi.Status) bool { return l.Name == localLink })
		if n < 0 {
			continue
		}
		p.source, p.target = way[0], way[1]
		from := strings.Split(links[n].Settings.Bootstrap, ",")
		if !slices.ContainsFunc(p.source.bootstrap(), func(address string) bool { return slices.Contains(from, address) }) {
			return cli.Misusef("%s has a link from %s, but %s is at %s now: use the --port of the first run, or another directory with "+
				"--data", p.data, from[0], p.source.name, p.source.address(1, 0))
		}
		return nil
	}
	if err := p.source.createOrders(ctx); err != nil {
		return err
	}
	p.created = true
	settings := msg.LinkSettings{Bootstrap: strings.Join(p.source.bootstrap(), ",")}
	_, err := p.target.operator().API().ChangeLink(ctx, localLink, linkapi.Create, linkapi.Change{Settings: &settings})
	return err
}

// createOrders creates the topic of the printed commands. The link would find one that is created later only after some seconds.
func (l *local) createOrders(ctx context.Context) error {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(l.bootstrap()...))
	if err != nil {
		return err
	}
	defer admin.Close()
	if _, err := admin.CreateTopic(ctx, 3, -1, nil, demo.Orders); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("creating topic %s in %s: %w", demo.Orders, l.name, err)
	}
	return nil
}

// awaitLink returns an error until a link that follows knows the lag of its topics, which a switchover needs.
func (p *linkedPair) awaitLink(ctx context.Context) error {
	status, err := p.target.operator().API().Link(ctx, localLink)
	if err != nil {
		return err
	}
	if p.state = status.State; p.state != linkapi.Following {
		return nil
	}
	for _, t := range status.Topics {
		if t.State == linkapi.Following && t.LagSeconds == nil {
			return fmt.Errorf("the lag of topic %s is unknown, with the problems %q", t.Topic, status.Problems)
		}
	}
	if p.created && len(status.Topics) == 0 {
		return fmt.Errorf("it has no topics, with the problems %q", status.Problems)
	}
	return nil
}

// operator returns a client of the first node's HTTP listener. The user's variables and credentials are for other clusters.
func (l *local) operator() *cli.Operator {
	own := cli.Shell{Out: l.out, Err: l.err, Lookup: func(string) (string, bool) { return "", false }}
	return &cli.Operator{HTTP: l.address(1, cli.HTTPPort), Listener: cli.ListenerChoice{Chosen: true}, Remote: cli.Remote{
		Timeout: linkSetupTimeout, Credentials: cli.Credentials{Shell: own, Flags: pflag.NewFlagSet("", pflag.ContinueOnError)}}}
}

// show prints the nodes of both clusters, the rehearsal, and then the ready line.
func (p *linkedPair) show() {
	p.source.mu.Lock() // the clusters share it
	defer p.source.mu.Unlock()
	out, rows := p.source.out, [][]string{strings.Fields("CLUSTER " + nodeColumns)}
	for _, c := range []*local{p.source, p.target} {
		for _, row := range c.nodeRows() {
			rows = append(rows, append([]string{c.name}, row...))
		}
	}
	_ = cli.Table(out, rows) // an error means that nobody reads the output
	fmt.Fprintf(out, "\nLink %s copies from %s to %s.", localLink, p.source.name, p.target.name)
	if p.state != linkapi.Following {
		fmt.Fprintf(out, " An earlier run has left it in the state %s, so some steps below will be rejected.", p.state)
	}
	fmt.Fprintf(out, "\nConsole of %s: %s\nConsole of %s: %s/console/links\n\nRehearse in another terminal, in this order:\n",
		p.source.name, p.source.consoleURL(), p.target.name, p.target.consoleURL())
	for i, step := range p.rehearsal() {
		fmt.Fprintf(out, "%d. %s:\n     %s\n", i+1, step[0], strings.Join(step[1:], "\n     "))
	}
	if p.source.demo {
		fmt.Fprintf(out, "\nThe demo's clients stay in %s. Ctrl-C stops the demo and removes its data.\n", p.source.name)
	}
	fmt.Fprintf(out, "ready bootstrap=%s target=%s data=%s\n", strings.Join(p.source.bootstrap(), ","),
		strings.Join(p.target.bootstrap(), ","), serve.Quoted(p.data))
}

// rehearsal returns the steps, each with its title and then its commands. They end with the link as it was. The caller holds the lock.
func (p *linkedPair) rehearsal() [][]string {
	a, b, troupe := p.source, p.target, cli.ShellWord(programName())
	link := func(verb string, in *local) string {
		return fmt.Sprintf("%s link %s %s -b %s --operator %s", troupe, verb, localLink, in.address(1, 0), in.address(1, cli.HTTPPort))
	}
	reverse := func(verb string, in, source *local) string {
		return link(verb, in) + " --source-operator " + source.address(1, cli.HTTPPort)
	}
	produce := func(value string, in *local) string {
		return fmt.Sprintf("echo %s | %s produce %s -b %s", value, troupe, demo.Orders, in.address(1, 0))
	}
	var pids []string
	for i := range b.nodes {
		pids = append(pids, strconv.Itoa(b.pids[i+1]))
	}
	watch := []string{"Produce a record, and watch the link", produce("hello", a), link("status", b)}
	if a.demo { // its orders have a schema
		watch = []string{"Watch the link", link("status", b)}
	}
	failover := link("failover", a) + " --yes"
	if a.demo { // its consumers have stayed there
		failover += " --accept-loss"
	}
	return [][]string{
		watch,
		{fmt.Sprintf("Switch over to %s, so that %s follows it", b.name, a.name), reverse("switchover", b, a)},
		{fmt.Sprintf("Freeze %s, and fail over to %s", b.name, a.name), "kill -STOP " + strings.Join(pids, " "), failover},
		{fmt.Sprintf("Let %s return, and take a record that %s lacks", b.name, a.name), "kill -CONT " + strings.Join(pids, " "),
			produce("stray", b)},
		{fmt.Sprintf("Fail back, so that %s follows %s again, and keeps that record in a fork", b.name, a.name),
			reverse("failback", a, b) + " --accept-loss"},
	}
}
