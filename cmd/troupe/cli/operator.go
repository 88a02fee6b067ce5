package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/redact"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// Operator holds the flags of commands whose requests Kafka's protocol does not have. They go to the HTTP endpoint of
// any node.
type Operator struct {
	Remote
	HTTP   string
	Detach bool

	Listener ListenerChoice
}

func (s Shell) OperatorFlags(c *cobra.Command, o *Operator) {
	s.RemoteFlags(c, &o.Remote)
	address := "localhost:8080"
	if text, ok := s.Lookup("TROUPE_OPERATOR"); ok && text != "" {
		address = text
	} else {
		o.Listener.defaulted = true
	}
	c.Flags().StringVar(&o.HTTP, "operator", address,
		"the HTTP listener of a node of the --bootstrap cluster, `HOST:PORT` (TROUPE_OPERATOR); while ACLs are not enforced, it accepts "+
			"requests only from its own machine, unless the node runs with --admin-anywhere")
	c.Flags().Lookup("operator").DefValue = redact.URLs(address) // for the help
}

// DetachFlag adds --detach, which lets a command return before the cluster has carried out its request.
func DetachFlag(c *cobra.Command, detach *bool) {
	c.Flags().BoolVar(detach, "detach", false, "return when the cluster has accepted the request, without waiting until it is carried out")
}

func (o *Operator) API() adminapi.Client { return o.Ask }

// Ask is the transport of API, and of the few requests outside of /admin.
func (o *Operator) Ask(ctx context.Context, method, path string, request, answer any) (err error) {
	if err := o.ChooseListener(ctx); err != nil { // it has timeouts of its own
		return err
	}
	if err := o.checkSecrecy(request); err != nil {
		return err
	}
	var body []byte
	if request != nil {
		if body, err = json.Marshal(request); err != nil {
			return fmt.Errorf("encoding the request to %s: %w", path, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	a, err := o.Send(ctx, method, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if err := json.NewDecoder(a.Body).Decode(answer); err != nil {
		return fmt.Errorf("decoding the response of %s to %s: %w", o.HTTP, path, err)
	}
	return nil
}

// Send sends a request to the HTTP endpoint and returns the response, which the caller closes. Other responses than
// success are errors.
func (o *Operator) Send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if err := o.ChooseListener(ctx); err != nil {
		return nil, err
	}
	who, err := o.Access()
	if err != nil {
		return nil, err
	}
	q, err := http.NewRequestWithContext(ctx, method, who.URL(o.HTTP)+path, body)
	if err == nil {
		err = who.Authorize(q)
	}
	if err != nil {
		return nil, Misusef("--operator %s: %w", o.HTTP, err)
	}
	a, err := who.HTTPClient().Do(q)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil,
			fmt.Errorf("%s did not respond within %s; the request may still be carried out: `troupe cluster status` shows which nodes "+
				"respond, and whether one of them is the controller", o.HTTP, o.Timeout)
	}
	if err != nil {
		return nil, o.unreachableByHTTP(err)
	}
	if a.StatusCode != http.StatusOK {
		defer a.Body.Close()
		failed := decodeFailure(a.Body)
		if failed.Error == "" {
			return nil, fmt.Errorf("%s responded to %s with %s; check that --operator is the HTTP listener of a node, and that the "+
				"node's release is not older than this command's", o.HTTP, path, a.Status)
		}
		if failed.Code == kerr.RequestTimedOut.Message {
			return nil, fmt.Errorf("%s; `troupe cluster status` shows which nodes respond, and whether one of them is the controller",
				failed.Error)
		}
		return nil, o.refusal(who, a.StatusCode, failed)
	}
	return a, nil
}

// decodeFailure decodes an error of the routes for operators, or of the REST API. It has no text if the body is neither.
func decodeFailure(body io.Reader) httpapi.Failure {
	var failed struct {
		httpapi.Failure
		Message string `json:"message"`
		Status  int    `json:"error_code"`
	}
	if json.NewDecoder(body).Decode(&failed) != nil {
		return httpapi.Failure{}
	}
	if failed.Error == "" && failed.Status != 0 {
		failed.Error = failed.Message
	}
	return failed.Failure
}

// checkSecrecy keeps a link's password or key from reaching another machine without encryption.
func (o *Operator) checkSecrecy(request any) error {
	change, _ := request.(linkapi.Change)
	if change.Credentials.Password == "" && change.Credentials.Certificate == "" {
		return nil
	}
	who, err := o.Access()
	if err != nil {
		return err
	}
	if to, err := url.Parse(who.URL(o.HTTP)); err == nil && to.Scheme != "https" && !IsLoopbackHost(to.Hostname()) {
		return fmt.Errorf("%s would receive the link's credentials without encryption; use TLS, or run the command on that machine",
			to.Host)
	}
	return nil
}
