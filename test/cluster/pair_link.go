package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// These methods send the requests of the commands `troupe link`. They repeat each one until it succeeds, and never cancel.

// pairLink is the name of a pair's link.
const pairLink = "dr"

// Link creates the link "dr", which copies topics from the active cluster to the other one: those that match one of the patterns of
// path.Match, or all. With the option Users it logs in as the first of SuperUsers, or else as the first user by name.
func (p *Pair) Link(patterns ...string) {
	p.t.Helper()
	p.changeLink(p.standby, linkapi.Create, p.active.asSource(msg.LinkSettings{Topics: patterns}))
}

// Failover opens the copies to producers, like `troupe link failover`. The cluster that was active is neither asked nor closed.
func (p *Pair) Failover() {
	p.t.Helper()
	p.changeLink(p.standby, linkapi.Failover, linkapi.Change{})
	p.active, p.standby = p.standby, p.active
}

// Failback has the cluster that was lost follow the active one, like `troupe link failback`. All its nodes must run. For each topic with
// records that the active cluster lacks, it returns the name of the fork that keeps them, in the cluster that was lost.
func (p *Pair) Failback() (forks map[string]string) {
	p.t.Helper()
	link := p.linkIn(p.active, func(*linkapi.Status) error { return nil })
	h := handoverOf(link, linkapi.FailedOver)
	p.demote(p.standby, p.active, link, h)
	return p.reverse(h)
}

// Switchover moves the producers to the other cluster and reverses the link, like `troupe link switchover`. It loses nothing. All nodes
// of the active cluster must run, and its transactions must end. Producers that stay there get INVALID_RECORD.
func (p *Pair) Switchover() {
	p.t.Helper()
	var h *linkapi.Handover
	link := p.linkIn(p.standby, func(link *linkapi.Status) error { // until it has all topics
		h = handoverOf(link, linkapi.Following)
		h.Planned = true
		if len(h.Topics) == 0 || link.State != linkapi.Following {
			return fmt.Errorf("got a link that is %s with %d topics, want one that follows some", link.State, len(h.Topics))
		}
		trial := p.standby.asSource(link.Settings)
		trial.DryRun, trial.Handover = true, h
		return p.active.askLink(context.Background(), "/"+string(linkapi.Demote), trial, new(linkapi.Outcome))
	})
	h.Topics = p.demote(p.active, p.standby, link, h)
	p.changeLink(p.standby, linkapi.Promote, linkapi.Change{Handover: h})
	p.active, p.standby = p.standby, p.active
	p.reverse(h)
}

func handoverOf(link *linkapi.Status, state linkapi.State) *linkapi.Handover {
	h := &linkapi.Handover{Source: link.SourceCluster, Target: link.Cluster, Version: link.Version}
	for _, t := range link.Topics {
		if t.State == state {
			h.Topics = append(h.Topics, linkapi.Point{Topic: t.Topic, ID: t.ID, Origin: t.Origin, Ends: t.FailoverOffsets})
		}
	}
	return h
}

// demote closes the topics in the source of a link, and returns where they end.
func (p *Pair) demote(source, target *Cluster, link *linkapi.Status, h *linkapi.Handover) []linkapi.Point {
	p.t.Helper()
	change := target.asSource(link.Settings)
	change.Handover = h
	return p.changeLink(source, linkapi.Demote, change).Points
}

// reverse has closed topics follow the active cluster, and returns their forks.
func (p *Pair) reverse(h *linkapi.Handover) map[string]string {
	p.t.Helper()
	p.changeLink(p.standby, linkapi.Follow, linkapi.Change{Handover: h})
	p.changeLink(p.active, linkapi.Release, linkapi.Change{Handover: h})
	link := p.linkIn(p.standby, func(link *linkapi.Status) error {
		if slices.ContainsFunc(link.Topics, func(t linkapi.TopicStatus) bool { return t.State == linkapi.Rewinding }) {
			return fmt.Errorf("a topic is still rewinding; problems: %q", link.Problems)
		}
		return nil
	})
	forks := map[string]string{}
	for _, f := range link.Forks {
		forks[f.Topic] = f.Fork
	}
	return forks
}

// asSource returns a request with the address of the cluster, and the credentials for it.
func (c *Cluster) asSource(settings msg.LinkSettings) linkapi.Change {
	settings.Bootstrap = strings.Join(c.Bootstrap(), ",")
	change := linkapi.Change{Settings: &settings}
	if c.o.secure {
		change.Credentials = msg.LinkCredentials{TLS: true, Authorities: string(c.authority.PEM)}
	}
	if user, password := c.administratorLogin(); user != "" {
		change.Credentials.Mechanism, change.Credentials.User, change.Credentials.Password = "PLAIN", user, password
	}
	return change
}

func (p *Pair) changeLink(in *Cluster, action linkapi.Action, change linkapi.Change) (outcome *linkapi.Outcome) {
	p.t.Helper()
	p.retry(fmt.Sprintf("link %s in %scluster: %s", pairLink, in.o.name, action), func(ctx context.Context) error {
		outcome = &linkapi.Outcome{}
		if err := in.askLink(ctx, "/"+string(action), change, outcome); err != nil || outcome.Pending == "" {
			return err
		}
		return errors.New(outcome.Pending)
	})
	return outcome
}

// linkIn returns the status of the link once it passes a check.
func (p *Pair) linkIn(in *Cluster, check func(*linkapi.Status) error) (link *linkapi.Status) {
	p.t.Helper()
	p.retry(fmt.Sprintf("link %s in %scluster", pairLink, in.o.name), func(ctx context.Context) error {
		link = &linkapi.Status{}
		if err := in.askLink(ctx, "", nil, link); err != nil {
			return err
		}
		return check(link)
	})
	return link
}

// askLink sends a request about the link to the first node that runs: a POST, or a GET if body is nil.
func (c *Cluster) askLink(ctx context.Context, path string, body, response any) error {
	n := slices.IndexFunc(c.nodes, (*Node).Up)
	if n < 0 {
		return errors.New("no node runs")
	}
	method, scheme, transport := http.MethodGet, "http://", &http.Transport{DisableKeepAlives: true}
	if c.o.secure {
		scheme, transport.TLSClientConfig = "https://", c.TLSConfig()
	}
	var text bytes.Buffer
	if body != nil {
		method = http.MethodPost
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			return err
		}
	}
	q, err := http.NewRequestWithContext(ctx, method, scheme+c.nodes[n].HTTP+"/admin/links/"+pairLink+path, &text)
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/json")
	if user, password := c.administratorLogin(); user != "" {
		q.SetBasicAuth(user, password)
	}
	r, err := transport.RoundTrip(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(r.Body) // the status is an error without it
		return fmt.Errorf("%s: %s", r.Status, bytes.TrimSpace(reason))
	}
	return json.NewDecoder(r.Body).Decode(response)
}
