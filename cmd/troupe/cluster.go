package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/redact"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func (s shell) cluster() *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Show and change the cluster: drain, decommission, move, balance, recover",
		Args:  holdsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.clusterStatus(), s.clusterCheck(), s.clusterCheckNode(), s.clusterMove(), s.clusterBalance(), s.clusterRecover(),
		s.clusterDoctor(), s.clusterBackup(), s.clusterLogLevel(), s.clusterConfig())
	for _, change := range nodeChanges {
		c.AddCommand(s.clusterChange(change))
	}
	return c
}

// operator holds the flags of commands whose requests Kafka's protocol does not have. They go to the HTTP endpoint of
// any node.
type operator struct {
	remote
	http   string
	detach bool

	listener listenerChoice
}

func (s shell) operatorFlags(c *cobra.Command, o *operator) {
	s.remoteFlags(c, &o.remote)
	address := "localhost:8080"
	if text, ok := s.lookup("TROUPE_OPERATOR"); ok && text != "" {
		address = text
	} else {
		o.listener.defaulted = true
	}
	c.Flags().StringVar(&o.http, "operator", address,
		"the HTTP listener of a node of the --bootstrap cluster, `HOST:PORT` (TROUPE_OPERATOR); while ACLs are not enforced, it accepts "+
			"requests only from its own machine, unless the node runs with --admin-anywhere")
	c.Flags().Lookup("operator").DefValue = redact.URLs(address) // for the help
}

// detachFlag adds --detach, which lets a command return before the cluster has carried out its request.
func detachFlag(c *cobra.Command, detach *bool) {
	c.Flags().BoolVar(detach, "detach", false, "return when the cluster has accepted the request, without waiting until it is carried out")
}

func (o *operator) api() adminapi.Client { return o.ask }

// ask is the transport of api, and of the few requests outside of /admin.
func (o *operator) ask(ctx context.Context, method, path string, request, answer any) (err error) {
	if err := o.chooseListener(ctx); err != nil { // it has timeouts of its own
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
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	a, err := o.send(ctx, method, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if err := json.NewDecoder(a.Body).Decode(answer); err != nil {
		return fmt.Errorf("decoding the response of %s to %s: %w", o.http, path, err)
	}
	return nil
}

// send sends a request to the HTTP endpoint and returns the response, which the caller closes. Other responses than
// success are errors.
func (o *operator) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if err := o.chooseListener(ctx); err != nil {
		return nil, err
	}
	who, err := o.access()
	if err != nil {
		return nil, err
	}
	q, err := http.NewRequestWithContext(ctx, method, who.url(o.http)+path, body)
	if err == nil {
		err = who.authorize(q)
	}
	if err != nil {
		return nil, misusef("--operator %s: %w", o.http, err)
	}
	a, err := who.httpClient().Do(q)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil,
			fmt.Errorf("%s did not respond within %s; the request may still be carried out: `troupe cluster status` shows which nodes "+
				"respond, and whether one of them is the controller", o.http, o.timeout)
	}
	if err != nil {
		return nil, o.unreachableByHTTP(err)
	}
	if a.StatusCode != http.StatusOK {
		defer a.Body.Close()
		failed := decodeFailure(a.Body)
		if failed.Error == "" {
			return nil, fmt.Errorf("%s responded to %s with %s; check that --operator is the HTTP listener of a node, and that the "+
				"node's release is not older than this command's", o.http, path, a.Status)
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

// nodeID parses a node id.
func nodeID(text string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, misusef("invalid node id: got %q, want an integer from 0", text)
	}
	return int32(id), nil
}
