package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

const (
	// checkTimeout is how long a node may take to respond to a check, and checkInterval the pause between two attempts.
	checkTimeout  = 10 * time.Second
	checkInterval = time.Second
)

func checkCommand(s cli.Shell) *cobra.Command {
	var wait time.Duration
	var nodeLimit uint
	c := &cobra.Command{
		Use:   "check HOST:PORT...",
		Short: "Check that the cluster is ready for a rolling restart or upgrade",
		Long: "Exits with 1 unless all nodes are up and all replicas are in the ISR. The arguments are HTTP listeners, and no\n" +
			"credentials are needed. One listener is enough.\n" +
			"It also fails for a full or slow disk, a faulty or relayed link, and certificate files that would prevent the next start,\n" +
			"or that have lost their host name or their intermediate CA.\n" +
			"In a rolling restart, run it with --wait at each node that you have started, before you stop the next one.\n" +
			"Unless ACLs hide them, all faults are listed on standard error, also those that don't prevent a restart. So are warnings\n" +
			"about topics that a stop interrupts anyway: those with fewer than three replicas, or whose min.insync.replicas needs all.\n" +
			"It does not check --kafka-advertise, which only a client can judge: run `troupe cluster doctor` on a client's machine.",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, addresses []string) error {
		if err := checkProbeAddresses(addresses); err != nil {
			return err
		}
		path := "/readyz?scope=cluster&replicas=in-sync"
		if nodeLimit > 0 {
			path += fmt.Sprintf("&max-nodes=%d", nodeLimit)
		}
		remarks, err := awaitProbes(c.Context(), addresses, path+"&warnings=stop", wait)
		for _, remark := range remarks {
			fmt.Fprintln(c.ErrOrStderr(), cli.Printable(remark, ""))
		}
		if err != nil {
			return fmt.Errorf("restarting a node now could make partitions unavailable:\n%w\n`troupe cluster status` shows the nodes and "+
				"their replicas; to repair the cluster with Helm, add --no-hooks", err)
		}
		fmt.Fprintln(c.OutOrStdout(), "all nodes are up, and all replicas are in sync")
		if slices.ContainsFunc(remarks, isFault) {
			fmt.Fprintln(c.ErrOrStderr(), "warning: a restart is safe, but the cluster is not healthy: see the faults above")
		}
		return nil
	}
	c.Flags().DurationVar(&wait, "wait", 0, "repeat a failed check for this `DURATION`")
	c.Flags().UintVar(&nodeLimit, "max-nodes", 0, "also fail if the cluster has more than `N` nodes, as before the others are removed")
	return c
}

func checkNodeCommand(s cli.Shell) *cobra.Command {
	var wait time.Duration
	c := &cobra.Command{
		Use:   "check-node HOST:PORT",
		Short: "Check that one node serves clients, as a container's health check",
		Long: "Exits with 1 unless the node at this HTTP listener serves clients, even if partitions or other nodes are down.\n" +
			"It asks /readyz?scope=node, which needs neither credentials nor TLS, also with --http-tls require. Before you stop\n" +
			"another node, run `troupe cluster check` instead.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, address []string) error {
		if err := checkProbeAddresses(address); err != nil {
			return err
		}
		if _, err := awaitProbes(c.Context(), address, "/readyz?scope=node", wait); err != nil {
			return fmt.Errorf("checking the node at %w", err)
		}
		fmt.Fprintln(c.OutOrStdout(), "the node serves clients")
		return nil
	}
	c.Flags().DurationVar(&wait, "wait", 0, "repeat a failed check for this `DURATION`")
	return c
}

func checkProbeAddresses(addresses []string) error {
	for _, address := range addresses {
		if _, _, err := net.SplitHostPort(address); err != nil || strings.Contains(address, "/") {
			return cli.Misusef("invalid address: got %q, want HOST:PORT of an HTTP listener", address)
		}
	}
	return nil
}

// faultsHidden stands in for the faults that a node does not list.
const faultsHidden = "note: any faults are hidden from this check, which has no credentials: `troupe cluster status` lists them"

func isFault(line string) bool { return strings.HasPrefix(line, adminapi.FaultPrefix) }

// isRemark reports whether the check passes on a line of a probe's response.
func isRemark(line string) bool {
	return isFault(line) || strings.HasPrefix(line, adminapi.WarningPrefix) || line == faultsHidden
}

// awaitProbes waits until all nodes pass a probe in the same attempt. It returns the remarks and failures of the last one.
func awaitProbes(ctx context.Context, addresses []string, path string, wait time.Duration) ([]string, error) {
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		var remarks []string
		var failures error
		for _, address := range addresses {
			lines, err := probeNode(ctx, "http://"+address+path)
			for _, line := range lines {
				if isRemark(line) && !slices.Contains(remarks, line) {
					remarks = append(remarks, line)
				}
			}
			if err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %w", address, err))
			}
		}
		if failures == nil {
			return remarks, nil
		}
		if !clock.Sleep(waiting, clock.System(), checkInterval) {
			return remarks, failures
		}
	}
}

// probeNode returns the lines of the response, and an error unless the node is ready. Probes work without TLS on every node.
func probeNode(ctx context.Context, url string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, fmt.Errorf("no response: %w", errors.Unwrap(err))
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	lines := strings.Split(string(body), "\n")
	if response.Header.Get(adminapi.DetailsHiddenHeader) != "" {
		lines = append(lines, faultsHidden)
	}
	switch line := lines[0]; {
	case err != nil:
		return nil, fmt.Errorf("reading the response: %w", err)
	case response.StatusCode == http.StatusOK && line == "ready":
		return lines, nil
	case response.StatusCode == http.StatusServiceUnavailable:
		return lines, errors.New(line)
	default:
		return nil, fmt.Errorf("got %s with %.60q, want the response of a node's HTTP listener", response.Status, line)
	}
}
