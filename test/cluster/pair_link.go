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

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/reversal"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// These methods run the code of the commands `troupe link`, and repeat it until it succeeds. They act as with --accept-loss, since
// tests leave clients running in both clusters.

// pairLink is the name of a pair's link.
const pairLink = "dr"

// Link creates the link "dr", which copies topics from the active cluster to the other one: those that match one of the patterns of
// path.Match, or all. With the option Users it logs in as the first of SuperUsers, or else as the first user by name.
func (p *Pair) Link(patterns ...string) {
	p.t.Helper()
	p.retry("creating the link", func(ctx context.Context) error {
		bootstrap, credentials := p.active.asSource()
		_, err := adminapi.Client(p.standby.askAdmin).ChangeLink(ctx, pairLink, linkapi.Create,
			linkapi.Change{Settings: &msg.LinkSettings{Bootstrap: bootstrap, Topics: patterns}, Credentials: credentials})
		return err
	})
}

// Failover opens the copies to producers, like `troupe link failover`. The cluster that was active is neither asked nor closed.
func (p *Pair) Failover() {
	p.t.Helper()
	p.retry("failing over", func(ctx context.Context) error {
		_, err := p.reversal(p.active, p.standby).Failover(ctx, nil)
		return err
	})
	p.active, p.standby = p.standby, p.active
}

// Failback has the cluster that was lost follow the active one, like `troupe link failback`. All its nodes must run. For each topic with
// records that the active cluster lacks, it returns the name of the fork that keeps them, in the cluster that was lost.
func (p *Pair) Failback() (forks map[string]string) {
	p.t.Helper()
	forks = map[string]string{}
	p.retry("failing back", func(ctx context.Context) error {
		result, err := p.reversal(p.standby, p.active).Failback(ctx)
		for _, f := range result.Forks {
			forks[f.Topic] = f.Fork
		}
		return err
	})
	return forks
}

// Switchover moves the producers to the other cluster and reverses the link, like `troupe link switchover`. It loses nothing. All nodes
// of the active cluster must run, and its transactions must end. Producers that stay there get INVALID_RECORD.
func (p *Pair) Switchover() {
	p.t.Helper()
	p.retry("switching over", func(ctx context.Context) error {
		_, err := p.reversal(p.active, p.standby).Switchover(ctx)
		return err
	})
	p.active, p.standby = p.standby, p.active
}

func (p *Pair) reversal(source, target *Cluster) reversal.Reversal {
	bootstrap, credentials := target.asSource()
	return reversal.Reversal{Link: pairLink, Source: source.askAdmin, Target: target.askAdmin, MaxPause: hangAfter, AllowEmpty: true,
		AcceptLoss: true, Clock: clock.System(), Waiting: func(reason string) { p.t.Logf("link %s waits: %s", pairLink, reason) },
		Reverse: func(context.Context) (string, msg.LinkCredentials, error) { return bootstrap, credentials, nil }}
}

// asSource returns the addresses of the cluster, and the credentials for it.
func (c *Cluster) asSource() (bootstrap string, credentials msg.LinkCredentials) {
	if c.o.secure {
		credentials = msg.LinkCredentials{TLS: true, Authorities: string(c.authority.PEM)}
	}
	if user, password := c.administratorLogin(); user != "" {
		credentials.Mechanism, credentials.User, credentials.Password = "PLAIN", user, password
	}
	return strings.Join(c.Bootstrap(), ","), credentials
}

// askAdmin is the adminapi.Client of the first node that runs.
func (c *Cluster) askAdmin(ctx context.Context, method, path string, body, response any) error {
	n := slices.IndexFunc(c.nodes, (*Node).Up)
	if n < 0 {
		return errors.New("no node runs")
	}
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: hangAfter}
	if c.o.secure {
		scheme, transport.TLSClientConfig = "https://", c.TLSConfig()
	}
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			return err
		}
	}
	q, err := http.NewRequestWithContext(ctx, method, scheme+c.nodes[n].HTTP+path, &text)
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
