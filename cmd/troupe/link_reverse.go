package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// reversal is a switchover or a failback. It sends the steps of gateway/mirror/link to both clusters, and finds by their state where to go
// on.
type reversal struct {
	linking
	sourceOperator, sourceConfig string
	reverseFrom, reverseConfig   string
	cancel                       bool

	name   string
	source operator
	says   io.Writer
	// here is the link, and there the reverse one in the source. Each is nil if it does not exist.
	here, there *linkapi.Status
	result      reversed
}

// reversed is the output of a reversal.
type reversed struct {
	Changes []string `json:"changes"`
	// PausedSeconds is how long no cluster has taken producers, at most. It is missing if an earlier run has closed the source.
	PausedSeconds float64 `json:"paused_seconds,omitempty"`
	// Forks are the topics of the former source with records that this cluster lacks.
	Forks []msg.LinkFork `json:"forks,omitempty"`
	// LeftBehind are topics of the former source that were never copied.
	LeftBehind []string `json:"left_behind,omitempty"`
}

// linkRetry is the pause before a pending step is sent again.
const linkRetry = 50 * time.Millisecond

func (s shell) reversalFlags(c *cobra.Command, r *reversal) {
	s.linkFlags(c, &r.linking)
	f := c.Flags()
	f.StringVar(&r.sourceOperator, "source-operator", "", "the HTTP listener of a node of the link's source, `HOST:PORT`")
	f.StringVar(&r.sourceConfig, "source-config", "",
		"`FILE` with the properties of a Kafka client, with the credentials of an administrator of the source")
	f.StringVar(&r.reverseFrom, "reverse-from", "",
		"Kafka listeners of this cluster for the reverse link, `HOST:PORT,…`; by default those that --bootstrap advertises")
	f.StringVar(&r.reverseConfig, "reverse-config", "",
		"`FILE` with the properties of a Kafka client, with the credentials that the reverse link uses for this cluster")
}

// run finds out the state of both clusters, and calls steps.
func (r *reversal) run(c *cobra.Command, name string, steps func(context.Context) error) error {
	if r.sourceOperator == "" {
		return misusef("--source-operator HOST:PORT is required: the HTTP listener of a node of the link's source, which must be Troupe")
	}
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	own := r.shell
	own.lookup = func(string) (string, bool) { return "", false } // the credentials for this cluster are not sent there
	r.source = operator{http: r.sourceOperator, listener: listenerChoice{chosen: true}, remote: remote{timeout: r.timeout,
		credentials: credentials{config: r.sourceConfig, shell: own, flags: pflag.NewFlagSet("", pflag.ContinueOnError)}}}
	r.name, r.says, r.result.Changes = name, c.ErrOrStderr(), []string{}
	err := r.look(ctx)
	switch {
	case err != nil:
	case r.here == nil && r.there != nil && slices.ContainsFunc(r.there.Topics, hasFailedOver):
		err = fmt.Errorf("link %s has failed over in the other cluster, which takes the producers: run `troupe link failback` there", name)
	case r.here == nil && r.there != nil && slices.ContainsFunc(r.there.Topics, isClosed):
		err = fmt.Errorf("link %s was deleted here during a switchover, and the other cluster is closed: `troupe link failover %[1]s` there "+
			"opens it", name)
	case r.here == nil && r.there != nil && r.cancel:
		err = errReversed(name)
	case r.here == nil && r.there != nil: // an earlier run has got to the last step
		err = r.step(ctx, &r.operator, linkapi.Release, &linkapi.Handover{Source: r.there.Cluster, Target: r.there.SourceCluster})
		err = cmp.Or(err, r.awaitRewind(ctx, nil))
	case r.here == nil:
		_, err = r.api().Link(ctx, name) // for its error
	case r.here.Settings.Prefix != "":
		err = fmt.Errorf("link %s has a prefix, so it can't be reversed: `troupe link failover` opens its topics", name)
	default:
		err = steps(ctx)
	}
	if err != nil {
		return err
	}
	if err := r.print(c.OutOrStdout()); err != nil || r.result.LeftBehind == nil {
		return err
	}
	return fmt.Errorf("the link is reversed, except for topics that were deleted here, or created in the source too late to be copied: "+
		"%s; they still take producers there, and no other cluster has their records", printable(someOf(r.result.LeftBehind), ""))
}

func hasFailedOver(t linkapi.TopicStatus) bool { return t.State == linkapi.FailedOver }

func isClosed(t linkapi.TopicStatus) bool { return t.State == linkapi.Closed }

func errReversed(link string) error {
	return fmt.Errorf("link %s is reversed already: to move the producers back, run `troupe link switchover` in the other cluster", link)
}

func (r *reversal) look(ctx context.Context) (err error) {
	find := func(o *operator) (*linkapi.Status, error) {
		links, err := o.api().Links(ctx)
		if n := slices.IndexFunc(links, func(l linkapi.Status) bool { return l.Name == r.name }); n >= 0 {
			return &links[n], nil
		}
		return nil, err
	}
	if r.here, err = find(&r.operator); err != nil {
		return err
	}
	if r.there, err = find(&r.source); err != nil {
		return inSource(err)
	}
	return nil
}

// inSource makes an error name the flags for the source, instead of those for this cluster.
func inSource(err error) error {
	if err == nil {
		return nil
	}
	flags := strings.NewReplacer(" --operator", " --source-operator", "--user, --token-file or --tls-cert", "--source-config")
	return errors.New("the link's source: " + flags.Replace(err.Error()))
}

// handover describes the link's topics in some states.
func (r *reversal) handover(states ...linkapi.State) *linkapi.Handover {
	h := &linkapi.Handover{Source: r.here.SourceCluster, Target: r.here.Cluster, Version: r.here.Version}
	for _, t := range r.here.Topics {
		if slices.Contains(states, t.State) {
			h.Topics = append(h.Topics, linkapi.Point{Topic: t.Topic, ID: t.ID, Origin: t.Origin, Ends: t.FailoverOffsets})
		}
	}
	return h
}

// demotion returns the request that closes the source's topics.
func (r *reversal) demotion(ctx context.Context, h *linkapi.Handover) (linkapi.Change, error) {
	bootstrap, credentials, err := readLinkCredentials(r.says, r.reverseConfig)
	settings := r.here.Settings
	settings.Bootstrap, settings.ReplicationFactor = cmp.Or(r.reverseFrom, bootstrap), 0
	if err == nil && settings.Bootstrap == "" {
		settings.Bootstrap, err = r.advertised(ctx)
	}
	return linkapi.Change{DryRun: r.dryRun, Settings: &settings, Credentials: credentials, Handover: h}, err
}

// advertised returns the addresses of this cluster's nodes.
func (r *reversal) advertised(ctx context.Context) (string, error) {
	admin, err := r.admin(ctx)
	if err != nil {
		return "", fmt.Errorf("looking up the addresses for the reverse link, which --reverse-from can name: %w", err)
	}
	defer admin.Close()
	nodes, err := admin.ListBrokers(ctx)
	if err != nil {
		return "", fmt.Errorf("looking up the addresses for the reverse link, which --reverse-from can name: %w", err)
	}
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, net.JoinHostPort(n.Host, fmt.Sprint(n.Port)))
	}
	return strings.Join(addresses, ","), nil
}

// send sends a step to one of the clusters until it is done.
func (r *reversal) send(ctx context.Context, to *operator, action linkapi.Action, change linkapi.Change) (linkapi.Outcome, error) {
	outcome, err := to.finishLink(ctx, r.says, r.name, action, change)
	if err != nil && to == &r.source {
		return outcome, inSource(err)
	}
	if err == nil {
		r.result.Changes = append(r.result.Changes, outcome.Changes...)
	}
	return outcome, err
}

func (r *reversal) step(ctx context.Context, to *operator, action linkapi.Action, h *linkapi.Handover) error {
	_, err := r.send(ctx, to, action, linkapi.Change{DryRun: r.dryRun, Handover: h})
	return err
}

// complete has the closed topics of the source follow those that are open here.
func (r *reversal) complete(ctx context.Context, h *linkapi.Handover) error {
	followed, err := r.send(ctx, &r.source, linkapi.Follow, linkapi.Change{DryRun: r.dryRun, Handover: h})
	if err != nil {
		return fmt.Errorf("%w\nthis cluster takes producers, and the source does not follow it yet: run the command again", err)
	}
	err = r.step(ctx, &r.operator, linkapi.Release, h)
	if err == nil {
		err = r.awaitRewind(ctx, r.there)
	}
	if err != nil {
		return fmt.Errorf("%w\nthis cluster takes producers and the source does not, but it may not follow yet: run the command again", err)
	}
	r.result.LeftBehind = followed.LeftBehind
	return nil
}

// awaitRewind waits until all topics of the source follow, and notes the forks that it has got since an earlier status, which may be nil.
func (r *reversal) awaitRewind(ctx context.Context, before *linkapi.Status) error {
	for shown := ""; ; sleep(ctx, progressEvery/2) {
		now, err := r.source.api().Link(ctx, r.name)
		if err != nil {
			return inSource(err)
		}
		n := slices.IndexFunc(now.Topics, func(t linkapi.TopicStatus) bool { return t.State == linkapi.Rewinding })
		if n < 0 {
			r.result.Forks = slices.DeleteFunc(now.Forks, func(f msg.LinkFork) bool {
				return before != nil && slices.ContainsFunc(before.Forks, func(old msg.LinkFork) bool { return old.Fork == f.Fork })
			})
			return nil
		}
		if says := strings.Join(append([]string{"the source rewinds " + now.Topics[n].Topic}, now.Problems...), "; "); says != shown {
			fmt.Fprintln(r.says, "waiting:", printable(strings.ReplaceAll(says, "\n", "; "), ""))
			shown = says
		}
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (r *reversal) print(out io.Writer) error {
	if r.asJSON {
		return printJSON(out, r.result)
	}
	if err := r.printOutcome(out, linkapi.Outcome{Changes: r.result.Changes}); err != nil {
		return err
	}
	if r.result.PausedSeconds > 0 {
		fmt.Fprintf(out, "writes were paused for at most %.2f s: move the clients to this cluster now\n", r.result.PausedSeconds)
	}
	for _, f := range r.result.Forks {
		fmt.Fprintln(out, "in the former source,", describeFork(f.Topic, f.Fork, f.From))
	}
	return nil
}

func (s shell) linkFailback() *cobra.Command {
	var r reversal
	c := &cobra.Command{
		Use:   "failback LINK --source-operator HOST:PORT",
		Short: "After a failover, make the source that has returned follow this cluster",
		Long: "Closes the source's originals of the topics that have failed over, and reverses the link, so that only the difference is\n" +
			"copied. Records that never reached this cluster stay readable in forks there. The source must be a Troupe cluster.\n" +
			"Producers stay here: to move them back, run `troupe link switchover` in the other cluster once it has caught up.",
		Example: "  troupe link failback east --source-operator east:8080 --dry-run",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error { return r.run(c, args[0], r.failBack) }
	s.reversalFlags(c, &r)
	return c
}

func (r *reversal) failBack(ctx context.Context) error {
	h := r.handover(linkapi.FailedOver)
	h.Whole = r.here.State == linkapi.FailedOver
	if len(h.Topics) == 0 && r.there != nil {
		return r.awaitRewind(ctx, nil)
	}
	if len(h.Topics) == 0 {
		return fmt.Errorf("no topic of link %s has failed over: `troupe link switchover` reverses a link that works", r.name)
	}
	demotion, err := r.demotion(ctx, h)
	if err != nil {
		return err
	}
	if _, err := r.send(ctx, &r.source, linkapi.Demote, demotion); err != nil {
		return err
	}
	if !r.dryRun {
		return r.complete(ctx, h)
	}
	for _, t := range r.here.Topics {
		if t.State == linkapi.FailedOver && (t.Source == nil || t.Source.Ahead > 0) {
			ahead := "any records"
			if t.Source != nil {
				ahead = counted(t.Source.Ahead, "offset")
			}
			r.result.Changes = append(r.result.Changes,
				fmt.Sprintf("move %s that this cluster lacks from the source's %s to a fork", ahead, t.Topic))
		}
	}
	return nil
}
