// Package trio starts clusters on this machine for comparisons, most of them with three nodes: Troupe, built from this checkout,
// Apache Kafka, or any other program that a command runs. It also creates topics there, and sends records.
//
// Kill ends all processes of a cluster. Only test/bench may import this package.
package trio

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
)

// Nodes is the number of nodes in a cluster. Everything is replicated to all of them.
const Nodes = 3

// Cluster holds the processes of a cluster, all on this machine.
type Cluster struct {
	Name string
	// Processes are the nodes, in the order in which they were started.
	Processes []*exec.Cmd
	// NATS, Kafka and HTTP are the addresses for clients. Only Troupe has all of them.
	NATS, Kafka, HTTP []string
	// Far has the SDK's URLs that lead across the distance of LaunchFar, by scheme.
	Far map[string]string
}

// Start starts one more node. Its output goes to a file beside its data.
func (c *Cluster) Start(dir string, cmd *exec.Cmd) error {
	name := filepath.Join(dir, fmt.Sprintf("%s-%d.log", c.Name, len(c.Processes)+1))
	out, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600) // Restart continues it
	if err != nil {
		return err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting a node of %s: %w", c.Name, err)
	}
	c.Processes = append(c.Processes, cmd)
	return nil
}

// Kill ends the processes with SIGKILL.
func (c *Cluster) Kill() {
	c.signal(syscall.SIGKILL)
	c.wait()
}

// Stop has all processes stop cleanly at the same time, and waits until they have ended. When ctx ends, they are killed.
func (c *Cluster) Stop(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { c.signal(syscall.SIGKILL) })()
	c.signal(syscall.SIGTERM)
	c.wait()
	return ctx.Err()
}

func (c *Cluster) signal(s os.Signal) {
	for _, cmd := range c.Processes {
		_ = cmd.Process.Signal(s) // fails if it has ended
	}
}

func (c *Cluster) wait() {
	for _, cmd := range c.Processes {
		_ = cmd.Wait() // its status is that of the signal
	}
}

// Restart starts the nodes again after Stop or Kill, with the same data and addresses.
func (c *Cluster) Restart(dir string) error {
	ended := c.Processes
	c.Processes = nil
	for _, cmd := range ended {
		if err := c.Start(dir, exec.Command(cmd.Args[0], cmd.Args[1:]...)); err != nil {
			return err
		}
	}
	return nil
}

// CPUSeconds returns the CPU time that the processes have used so far, user and system.
func (c *Cluster) CPUSeconds() float64 { return figures.CPUSeconds(c.Processes...) }

// ResidentMiB returns the sum of the processes' resident set sizes.
func (c *Cluster) ResidentMiB() float64 { return figures.ResidentMiB(c.Processes...) }

// FreeAddresses returns n different addresses on which nothing listens.
func FreeAddresses(n int) (all []string, err error) {
	for range n {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", takePort()))
		if err != nil {
			return nil, err
		}
		defer l.Close() // only after all are open, so that the addresses differ
		all = append(all, l.Addr().String())
	}
	return all, nil
}

// Await calls try until it succeeds.
func Await(ctx context.Context, what string, try func(context.Context) error) error {
	var last error
	for begun := time.Now(); time.Since(begun) < 2*time.Minute && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		one, cancel := context.WithTimeout(ctx, 5*time.Second)
		last = try(one)
		cancel()
		if last == nil {
			return nil
		}
	}
	return fmt.Errorf("waiting for %s: %w", what, last)
}
