package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// changer sends changes to one node.
type changer struct {
	node           *Node
	tls            *tls.Config
	user, password string
}

// changeWays change a topic that has one replica and no configs. They disconnect when ctx ends.
var changeWays = map[string]func(ctx context.Context, c changer, topic string) error{
	"nats": func(ctx context.Context, c changer, topic string) error {
		options := []nats.Option{nats.Timeout(hangAfter), nats.UserInfo(c.user, c.password)}
		if c.tls != nil {
			options = append(options, nats.Secure(c.tls))
		}
		conn, err := nats.Connect(c.node.NATS, options...)
		if err != nil {
			return err
		}
		defer conn.Close()
		body := fmt.Appendf(nil, `{"topics":[{"name":%q,"set":{"retention.ms":"1000"}}],"timeout_ms":10000}`, topic)
		response, err := conn.RequestWithContext(ctx, protocol.AdminSubject(protocol.AlterConfigs), body)
		if err == nil && strings.Contains(string(response.Data), `"error"`) {
			err = fmt.Errorf("got %s", response.Data)
		}
		return err
	},
	"http": func(ctx context.Context, c changer, topic string) error {
		_, err := c.call(ctx, http.MethodPost, "/admin/topics/"+topic+"/replication-factor?to=2", "")
		return err
	},
	"body": func(ctx context.Context, c changer, topic string) error { // that the route does not need
		_, err := c.call(ctx, http.MethodPost, "/admin/topics/"+topic+"/replication-factor?to=2", "{}")
		return err
	},
	"console": func(ctx context.Context, c changer, topic string) error {
		_, err := c.call(ctx, http.MethodPost, "/console/api/topics/"+topic+"/settings?accept_loss=true", `{"retention.ms":"1000"}`)
		return err
	},
}

func (c changer) call(ctx context.Context, method, path, body string) (string, error) {
	scheme := "http://"
	if c.tls != nil {
		scheme = "https://"
	}
	q, err := http.NewRequestWithContext(ctx, method, scheme+c.node.HTTP+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	q.Header.Set("Content-Type", "application/json")
	q.SetBasicAuth(c.user, c.password)
	response, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c.tls, DisableKeepAlives: true}}).Do(q)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("got %s: %s", response.Status, text)
	}
	return string(text), err
}

// startCutOff returns the way to a node that is cut off, and knows it. The cluster has a topic for each of changeWays.
func startCutOff(t *testing.T, authenticates bool) changer {
	options := []Option{LogLevel("info")}
	if authenticates {
		options = append(options, Users(map[string]string{"ann": "secret"}))
	}
	c := Start(t, options...)
	from, login := changer{node: c.Node(3)}, []kgo.Opt(nil)
	if authenticates {
		from.tls, from.user, from.password = c.TLSConfig(), "ann", "secret"
		login = []kgo.Opt{kgo.DialTLSConfig(from.tls), kgo.SASL(plain.Auth{User: from.user, Pass: from.password}.AsMechanism())}
	}
	o := admin(t, c, login...)
	for way := range changeWays {
		if _, err := o.CreateTopic(t.Context(), 1, 1, nil, "over-"+way); err != nil {
			t.Fatal(err)
		}
	}
	c.Isolate(3)
	poll.Until(t, "node 3 knows no controller", func() bool {
		faults, _ := from.call(t.Context(), http.MethodGet, "/admin/faults", "")
		return strings.Contains(faults, "no_controller")
	})
	return from
}

// A client that has given up may have repeated its change at another node, and undone it since.
func TestCutOffNodeRetriesAChangeOnlyWhileItsClientWaits(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const gaveUp = "the client has disconnected meanwhile; nothing was changed"
	for _, authenticates := range []bool{false, true} {
		t.Run(fmt.Sprint("authentication ", authenticates), func(t *testing.T) {
			t.Parallel()
			from := startCutOff(t, authenticates)
			var waiting sync.WaitGroup
			defer waiting.Wait()
			for way, change := range changeWays {
				topic, patience := "over-"+way, 250*time.Millisecond
				poll.Until(t, "the audit log has a change that was given up over "+way, func() bool {
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					_ = change(ctx, from, topic) // a busy node may not even have read it
					patience = min(2*patience, 4*time.Second)
					return slices.ContainsFunc(strings.Split(from.node.Log(), "\n"), func(line string) bool {
						return strings.Contains(line, topic) && strings.Contains(line, `"code":"NOT_CONTROLLER"`)
					})
				})
				waiting.Go(func() {
					if err := change(t.Context(), from, topic); err == nil || strings.Contains(err.Error(), gaveUp) {
						t.Errorf("a client that waits over %s: got %v, want a timeout", way, err)
					}
				})
			}
		})
	}
}
