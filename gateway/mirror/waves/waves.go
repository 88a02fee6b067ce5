package waves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// Options name the clusters.
type Options struct {
	// Clusters needs Source, Target, Timeout and Clock.
	Clusters importer.Options
	Admin    adminapi.Client
	// Watch is how long a cluster is watched for producers and commits.
	Watch  time.Duration
	DryRun bool
	// SkipACLs lets an application move whose ACLs stay behind in the source.
	SkipACLs bool
	// AcceptLoss lets an application move although it would miss, repeat or misread records.
	AcceptLoss bool
	// Waiting is called when the reason for a wait changes.
	Waiting func(reason string)
}

// Result is what a command has done, or would do.
type Result struct {
	Changes  []string `json:"changes"`
	Warnings []string `json:"warnings,omitempty"`
	// Topics has what the way back writes to the source.
	Topics []Backlog `json:"topics,omitempty"`
}

// Migration runs one command. Create it with Open.
type Migration struct {
	Options
	importer     *importer.Importer
	source, here side
	topics       map[string]importer.Topic
	moves        []importer.Move
	owners       importer.Ownership
	result       Result
}

// Open connects to the source, and looks at both clusters.
func Open(ctx context.Context, o Options) (*Migration, error) {
	m := &Migration{Options: o, result: Result{Changes: []string{}}}
	m.Clusters.ReplicationFactor, m.Clusters.Offsets = -1, true
	m.Clusters.Selected, m.Clusters.Say = func(string) bool { return true }, func(text string) { m.warn("%s", text) }
	client, err := o.Clusters.Source(ctx)
	if err != nil {
		return nil, err
	}
	m.source = side{"the source", client, kadm.NewClient(client), o.Clusters.Clock}
	m.here = side{"this cluster", o.Clusters.Target, kadm.NewClient(o.Clusters.Target), o.Clusters.Clock}
	m.importer, err = importer.New(ctx, m.Clusters)
	if err != nil {
		client.Close()
		return nil, err
	}
	m.moves, err = m.importer.Moves(ctx)
	if err = errors.Join(err, m.lookAtTopics(ctx)); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// Close closes the connections to the source.
func (m *Migration) Close() {
	m.importer.Close()
	m.source.client.Close()
}

func (m *Migration) lookAtTopics(ctx context.Context) (err error) {
	m.topics, err = m.importer.Topics(ctx)
	opened := those(sortedKeys(m.topics), func(name string) bool { return m.topics[name].State == importer.Finished })
	m.owners = importer.DecideOwnership(m.moves, opened)
	return err
}

// following returns those of some topics that are read-only copies here.
func (m *Migration) following(topics []string) []string {
	return those(topics, func(name string) bool { return m.topics[name].State == importer.Importing })
}

const maxNameLength = 64

var foreignToNames = lazyregexp.New(`^[^A-Za-z0-9]+|[^A-Za-z0-9._-]+`)

// CheckName returns an error unless an application can have a name.
func CheckName(name string) error {
	if name == "" || len(name) > maxNameLength || foreignToNames.MatchString(name) {
		return fmt.Errorf("invalid name of an application: got %q, want at most %d letters, digits, '.', '_' and '-', beginning with a "+
			"letter or a digit", name, maxNameLength)
	}
	return nil
}

// recorded returns the move of an application, which has no State if there is none.
func (m *Migration) recorded(name string) importer.Move {
	if n := slices.IndexFunc(m.moves, func(move importer.Move) bool { return move.Name == name }); n >= 0 {
		return m.moves[n]
	}
	return importer.Move{Name: name}
}

// ownerOf returns the application with which a topic or a group has left the source, or nil.
func (m *Migration) ownerOf(r resource) *importer.Move {
	if r.isGroup {
		return m.owners.Group(r.name).Move
	}
	return m.owners.Topic(r.name).Move
}

// wasReset reports whether a topic has moved, and was deleted since. The source's offsets mean nothing in it.
func (m *Migration) wasReset(topic string) bool {
	owner, state := m.owners.Topic(topic).Move, m.topics[topic].State
	return owner != nil && owner.State == importer.Moved && (state == importer.Missing || state == importer.Unrelated)
}

func usageOf(move *importer.Move) importer.Usage {
	return importer.Usage{Topics: sortedKeys(move.Topics), Groups: move.Groups}
}

func (m *Migration) enter(ctx context.Context, move *importer.Move, state importer.MoveState) error {
	move.State = state
	return m.importer.StoreMove(ctx, move)
}

// did notes a change of some things, unless there are none.
func (m *Migration) did(what string, names []string) {
	if len(names) > 0 {
		m.result.Changes = append(m.result.Changes, what+": "+importer.SomeOf(names))
	}
}

func (m *Migration) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(m.result.Warnings, text) {
		m.result.Warnings = append(m.result.Warnings, text)
	}
}

const pollPause = 200 * time.Millisecond

// await calls look until it waits for nothing, or fails.
func (m *Migration) await(ctx context.Context, look func() (waitsFor string, _ error)) error {
	for shown := ""; ; {
		waitsFor, err := look()
		if waitsFor == "" || err != nil {
			return err
		}
		if waitsFor != shown {
			m.Waiting(waitsFor)
		}
		shown = waitsFor
		if !clock.Sleep(ctx, m.Clusters.Clock, pollPause) {
			return fmt.Errorf("%w: %s", context.Cause(ctx), waitsFor)
		}
	}
}

// link returns the status of a link, or nil if there is none.
func (m *Migration) link(ctx context.Context, name string) (*linkapi.Status, error) {
	if name == "" {
		return nil, nil
	}
	links, err := m.Admin.Links(ctx)
	if n := slices.IndexFunc(links, func(l linkapi.Status) bool { return l.Name == name }); n >= 0 {
		return &links[n], nil
	}
	return nil, err
}

// restartLink has a link look at both clusters anew for the sake of an application, and ends what it has in flight.
func (m *Migration) restartLink(ctx context.Context, name, application string) error {
	return m.abort(ctx, name, linkapi.Change{Application: application})
}

// checkRestart fails if a link would not survive a restart, which would stop the input of all moved applications.
func (m *Migration) checkRestart(ctx context.Context, name string) error {
	if l, err := m.link(ctx, name); !runs(l) {
		return err
	}
	return m.abort(ctx, name, linkapi.Change{DryRun: true})
}

func runs(l *linkapi.Status) bool {
	return l != nil && l.State != linkapi.Paused && l.State != linkapi.FailedOver
}

func selects(l *linkapi.Status, topic string) bool {
	return importer.Filter{Topics: l.Settings.Topics, Excluded: l.Settings.Excluded}.Selects(topic)
}

func (m *Migration) abort(ctx context.Context, name string, c linkapi.Change) error {
	if name == "" {
		return nil
	}
	c.Handover = &linkapi.Handover{Source: m.importer.SourceCluster(), Target: m.importer.TargetCluster()}
	_, err := m.Admin.ChangeLink(ctx, name, linkapi.Abort, c)
	return err
}

// importUntil imports some topics until look waits for nothing. With final ends it finishes the import instead. Another import of these
// topics does no harm.
func (m *Migration) importUntil(ctx context.Context, topics []string, final map[string][]int64, look func() (string, error)) error {
	o := m.Clusters
	o.Selected, o.Say = func(topic string) bool { return slices.Contains(topics, topic) }, func(string) {}
	o.FinalEnds, o.Offsets, o.AcceptLoss = final, false, true // the move has made its checks
	i, err := importer.New(ctx, o)
	if err != nil {
		return err
	}
	defer i.Close()
	copying, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- i.Copy(copying, final != nil)
	}()
	defer func() {
		stop()
		<-ended
	}()
	return m.await(ctx, func() (string, error) {
		select {
		case err := <-ended:
			return "", errors.Join(err, ctx.Err())
		default:
		}
		waitsFor, err := look()
		if waitsFor == "" {
			return "", err
		}
		return strings.Join(append([]string{waitsFor}, i.Status().Problems...), "; "), err
	})
}

// refusal returns an error that lists obstacles, or nil if there are none.
func refusal(name string, obstacles []string) error {
	if len(obstacles) == 0 {
		return nil
	}
	return fmt.Errorf("application %s can't move yet:\n  %s", name, strings.Join(distinct(obstacles), "\n  "))
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func those[E any](all []E, keep func(E) bool) []E {
	return slices.DeleteFunc(slices.Clone(all), func(e E) bool { return !keep(e) })
}
