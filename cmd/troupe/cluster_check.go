package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

const (
	// checkTimeout is how long a node may take to respond to a check, and checkInterval the pause between two attempts.
	checkTimeout  = 10 * time.Second
	checkInterval = time.Second
)

func (s shell) clusterCheck() *cobra.Command {
	var wait time.Duration
	var nodeLimit uint
	c := &cobra.Command{
		Use:   "check HOST:PORT...",
		Short: "Check that the cluster is ready for a rolling restart or upgrade",
		Long: "Exits with 1 unless all nodes are up and all replicas are in the ISR. The arguments are HTTP listeners, and no\n" +
			"credentials are needed. One listener is enough, but nodes of release 0.2.0 report only on themselves: name them all.",
		Args: arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, addresses []string) error {
		for _, address := range addresses {
			if _, _, err := net.SplitHostPort(address); err != nil || strings.Contains(address, "/") {
				return misusef("invalid address: got %q, want HOST:PORT of an HTTP listener", address)
			}
		}
		path := "/readyz?scope=cluster&replicas=in-sync"
		if nodeLimit > 0 {
			path += fmt.Sprintf("&max-nodes=%d", nodeLimit)
		}
		if err := awaitProbes(c.Context(), addresses, path, wait); err != nil {
			return fmt.Errorf("restarting a node now could make partitions unavailable:\n%w\n`troupe cluster status` shows the nodes and "+
				"their replicas; to repair the cluster with Helm, add --no-hooks", err)
		}
		fmt.Fprintln(c.OutOrStdout(), "all nodes are up, and all replicas are in sync")
		return nil
	}
	c.Flags().DurationVar(&wait, "wait", 0, "repeat a failed check for this `DURATION`")
	c.Flags().UintVar(&nodeLimit, "max-nodes", 0, "also fail if the cluster has more than `N` nodes, as before the others are removed")
	return c
}

// awaitProbes waits until all nodes pass a probe in the same attempt. It returns the failures of the last one.
func awaitProbes(ctx context.Context, addresses []string, path string, wait time.Duration) error {
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		var failures error
		for _, address := range addresses {
			if err := probeNode(ctx, "http://"+address+path); err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %w", address, err))
			}
		}
		if failures == nil {
			return nil
		}
		select {
		case <-waiting.Done():
			return failures
		case <-time.After(checkInterval):
		}
	}
}

// probeNode returns an error unless a node reports that it is ready. Probes work without TLS on every node.
func probeNode(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(q)
	if err != nil {
		return fmt.Errorf("no response: %w", errors.Unwrap(err))
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 1024))
	switch line, _, _ := strings.Cut(string(body), "\n"); {
	case err != nil:
		return fmt.Errorf("reading the response: %w", err)
	case response.StatusCode == http.StatusOK && line == "ready":
		return nil
	case response.StatusCode == http.StatusServiceUnavailable:
		return errors.New(line)
	default:
		return fmt.Errorf("got %s with %.60q, want the response of a node's HTTP listener", response.Status, line)
	}
}
