package trio

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// StartTroupe builds the binary from this checkout and starts a cluster with these settings, each of the form
// name=value.
func StartTroupe(ctx context.Context, dir string, sets ...string) (*Cluster, error) {
	binary, err := Build(ctx, dir)
	if err != nil {
		return &Cluster{Name: "troupe"}, err
	}
	c, err := Launch(dir, binary, Nodes, sets...)
	if err == nil {
		err = c.AwaitNodes(ctx)
	}
	return c, err
}

// Build builds the binary from this checkout, unless -troupe names one.
func Build(ctx context.Context, dir string) (binary string, err error) {
	if Binary != "" {
		return Binary, nil
	}
	binary = filepath.Join(dir, "troupe")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", binary, "github.com/troupe/troupe/cmd/troupe").
		CombinedOutput(); err != nil {
		return "", fmt.Errorf("building troupe: %w\n%s", err, out)
	}
	return binary, nil
}

// nodeAddresses is how many listeners a node has.
const nodeAddresses = 5

// Launch starts a cluster of n nodes of a binary, with these settings, each of the form name=value.
func Launch(dir, binary string, n int, sets ...string) (*Cluster, error) {
	return LaunchWith(dir, binary, n, nil, sets...)
}

// LaunchWith is Launch with further flags of `troupe serve`.
func LaunchWith(dir, binary string, n int, flags []string, sets ...string) (*Cluster, error) {
	at, err := FreeAddresses(nodeAddresses * n)
	if err != nil {
		return &Cluster{Name: "troupe"}, err
	}
	return launch(dir, binary, at, flags, sets)
}

// LaunchFar is Launch for one node that clients can also reach with a round trip of rtt.
func LaunchFar(dir, binary string, rtt time.Duration, sets ...string) (*Cluster, error) {
	at, err := FreeAddresses(3 + nodeAddresses)
	if err != nil {
		return &Cluster{Name: "troupe"}, err
	}
	hidden, kafka, nats, distance := at[0], at[1], at[2], &Distance{RTT: rtt}
	c, err := launch(dir, binary, at[3:], []string{"--kafka", "FAR=" + hidden, "--kafka-advertise", "FAR=" + kafka,
		"--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT"}, sets)
	if err != nil {
		return c, err
	}
	c.Far = map[string]string{"kafka": "kafka://" + kafka, "nats": "nats://" + nats}
	return c, errors.Join(distance.Forward(kafka, hidden), distance.Forward(nats, strings.TrimPrefix(c.NATS[0], "nats://")))
}

// launch starts a node for each nodeAddresses of at.
func launch(dir, binary string, at, flags, sets []string) (*Cluster, error) {
	c, n := &Cluster{Name: "troupe"}, len(at)/nodeAddresses
	kafka, peers, clients, routes, http := at[:n], at[n:2*n], at[2*n:3*n], at[3*n:4*n], at[4*n:]
	for i := range n {
		args := []string{"serve", "--node-id", fmt.Sprint(i + 1), "--data", filepath.Join(dir, fmt.Sprint("troupe", i+1)),
			"--kafka", kafka[i], "--peer", peers[i], "--nats", clients[i], "--nats-routes", routes[i], "--http", http[i],
			"--seeds", strings.Join(peers, ",")}
		for _, set := range sets {
			args = append(args, "--set", set)
		}
		if err := c.Start(dir, exec.Command(binary, append(args, flags...)...)); err != nil {
			return c, err
		}
		c.Kafka, c.NATS, c.HTTP = append(c.Kafka, kafka[i]), append(c.NATS, "nats://"+clients[i]), append(c.HTTP, "http://"+http[i])
	}
	return c, nil
}
