package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// contender is a broker that is measured, or a cluster of them.
type contender struct {
	name      string
	bootstrap string
	started   time.Duration // from exec to the first answer to a client
	nodes     []*exec.Cmd   // their processes; each topic has a replica on each of them
	options   []kgo.Opt     // with which clients connect and log in
	logFile   string        // the output of its only process
	metrics   []string      // the HTTP addresses of its nodes, if their group commits are counted
}

func (c *contender) cpuSeconds() float64  { return figures.CPUSeconds(c.nodes...) }
func (c *contender) residentMiB() float64 { return figures.ResidentMiB(c.nodes...) }

// groupCommits returns how many the nodes have made so far.
func (c *contender) groupCommits() (total float64, err error) {
	for _, address := range c.metrics {
		metrics, err := figures.Scrape(address)
		if err != nil {
			return 0, fmt.Errorf("reading the metrics of %s: %w", c.name, err)
		}
		total += metrics["troupe_wal_syncs_total"]
	}
	return total, nil
}

// launch starts a broker and waits until it answers a client with these options.
func launch(ctx context.Context, name, bootstrap, logFile string, cmd *exec.Cmd, options ...kgo.Opt) (*contender, error) {
	out, err := os.Create(logFile)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	at := time.Now()
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	c := &contender{name: name, bootstrap: bootstrap, nodes: []*exec.Cmd{cmd}, options: options, logFile: logFile}
	for time.Since(at) < time.Minute && ctx.Err() == nil {
		if answers(ctx, bootstrap, options) {
			c.started = time.Since(at)
			return c, nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	c.kill()
	text, _ := os.ReadFile(logFile)
	return nil, fmt.Errorf("%s did not answer at %s within a minute; it said:\n%s", name, bootstrap, text)
}

func answers(ctx context.Context, bootstrap string, options []kgo.Opt) bool {
	conn, err := net.DialTimeout("tcp", bootstrap, time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(bootstrap)}, options...)...)
	if err != nil {
		return false
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return cl.Ping(ctx) == nil
}

func (c *contender) kill() {
	for _, cmd := range c.nodes {
		if cmd.Process != nil {
			cmd.Process.Kill()
			cmd.Wait()
		}
	}
}

// restart ends the process with a signal, and starts it again with the same data.
func (c *contender) restart(ctx context.Context, signal os.Signal) error {
	old := c.nodes[0]
	if err := old.Process.Signal(signal); err != nil {
		return err
	}
	_ = old.Wait() // it reports the signal
	again, err := launch(ctx, c.name, c.bootstrap, c.logFile, exec.Command(old.Path, old.Args[1:]...), c.options...)
	if err == nil {
		*c = *again
	}
	return err
}

// freePort finds a port that nobody listens on.
func freePort() (string, error) {
	at, err := trio.FreeAddresses(1)
	if err != nil {
		return "", err
	}
	_, port, err := net.SplitHostPort(at[0])
	return port, err
}

// startTroupe starts one node of this checkout.
func startTroupe(ctx context.Context, dir string) (*contender, error) {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	addr := "127.0.0.1:" + port
	cmd := exec.Command(binary, "serve", "--data", filepath.Join(dir, "troupe-data"), "--kafka", addr, "--http", "off", "--peer", "off",
		"--nats-routes", "off", "--nats", "127.0.0.1:0")
	return launch(ctx, "troupe", addr, filepath.Join(dir, "troupe.log"), cmd)
}
