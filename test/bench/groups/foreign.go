package main

import (
	"bufio"
	"context"
	"embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// programs run members with the clients of other languages, with KIP-848 and otherwise default settings. Their arguments are the
// bootstrap addresses and the topic, which also names the group. They obey the lines "join N" and "leave N", print "N PARTITION"
// whenever member N has consumed from a partition, and end with their input.
//
//go:embed members
var programs embed.FS

// library returns the command of a program, given the directory with their sources and its arguments.
type library func(ctx context.Context, dir string, args ...string) (*exec.Cmd, error)

func java(ctx context.Context, dir string, args ...string) (*exec.Cmd, error) {
	jars, err := kafka.Jars(ctx)
	return kafka.Command(ctx, jars, filepath.Join(dir, "Members.java"), args...), err
}

func librdkafka(ctx context.Context, dir string, args ...string) (*exec.Cmd, error) {
	return exec.CommandContext(ctx, "python3", append([]string{filepath.Join(dir, "members.py")}, args...)...), nil
}

// visitWith returns a measurement of how long consumption stops when a member of that library joins, and when it leaves.
func (p pause) visitWith(command library) measurement {
	return func(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error {
		dir, err := os.MkdirTemp("", "members")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		if err := os.CopyFS(dir, programs); err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		cmd, err := command(ctx, filepath.Join(dir, "members"), strings.Join(c.Kafka, ","), topic)
		if err != nil {
			return err
		}
		w := newWatch(p.partitions)
		var complaints strings.Builder
		orders, ended, err := startMembers(cmd, w, &complaints, cancel)
		if err != nil {
			return err
		}
		err = p.visitForeign(ctx, t, c.Name, w, orders)
		orders.Close()
		if failed := <-ended; failed != nil {
			return fmt.Errorf("running the members with %s: %w\n%s", cmd.Path, failed, complaints.String())
		}
		return err
	}
}

// startMembers starts a program, and passes what it prints to the watch. When it has ended, cancel is called.
func startMembers(cmd *exec.Cmd, w *watch, stderr io.Writer, cancel func()) (orders io.WriteCloser, ended <-chan error, err error) {
	cmd.Stderr = stderr
	if orders, err = cmd.StdinPipe(); err != nil {
		return nil, nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	result := make(chan error, 1)
	go func() {
		defer cancel()
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var member, partition int
			if _, err := fmt.Sscan(lines.Text(), &member, &partition); err == nil { // the client's log has other lines
				w.consumed(member, partition, time.Now())
			}
		}
		result <- cmd.Wait()
	}()
	return orders, result, nil
}

// visitForeign starts the members, and then has another one join and leave. A program that takes no orders has ended, and says why.
func (p pause) visitForeign(ctx context.Context, t *figures.Table, contender string, w *watch, orders io.Writer) error {
	for i := range p.members {
		fmt.Fprintln(orders, "join", i)
	}
	if err := until(ctx, "the group to settle", func() bool { return w.settled(p.members, quiet) }); err != nil {
		return err
	}
	return p.visit(ctx, t, contender, w, func() (leave func(), err error) {
		_, err = fmt.Fprintln(orders, "join", p.members)
		return func() { fmt.Fprintln(orders, "leave", p.members) }, err
	})
}
