package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// bareColumn is the column of the bare nodes (bare_node.go).
const bareColumn = "bare"

// bareCluster is a bare leader and its followers, and the clients' connections to the leader.
type bareCluster struct {
	contender
	dir                string
	producer, consumer net.Conn
}

// withBare starts bare nodes, calls do, and ends them.
func withBare(dir string, nodes int, consumer bool, do func(*bareCluster) error) (err error) {
	b := &bareCluster{}
	if b.dir, err = os.MkdirTemp(dir, "bare"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	defer b.kill()
	var sockets []*os.File // of the leader, after that of its writer
	for range nodes - 1 {
		toFollower, err := b.start(bareRole{Follows: true})
		if err != nil {
			return err
		}
		f, err := detach(toFollower)
		if err != nil {
			return err
		}
		sockets = append(sockets, f)
	}
	if consumer {
		var f *os.File
		if b.consumer, f, err = connection(); err != nil {
			return err
		}
		defer b.consumer.Close()
		sockets = append(sockets, f)
	}
	if b.producer, err = b.start(bareRole{Followers: nodes - 1, Consumer: consumer}, sockets...); err != nil {
		return err
	}
	defer b.producer.Close()
	return do(b)
}

// start starts a node, which takes the sockets, and returns the connection for its writer.
func (b *bareCluster) start(role bareRole, sockets ...*os.File) (net.Conn, error) {
	role.Dir = b.dir
	encoded, err := json.Marshal(role)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	writer, theirs, err := connection()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self)
	cmd.Env, cmd.ExtraFiles = []string{bareVariable + "=" + string(encoded)}, append([]*os.File{theirs}, sockets...)
	for _, f := range cmd.ExtraFiles {
		defer f.Close()
	}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, writer.Close())
	}
	b.nodes = append(b.nodes, cmd)
	return writer, nil
}

// actAsBareNode does not return if this process was started as a bare node.
func actAsBareNode() {
	encoded, is := os.LookupEnv(bareVariable)
	if !is {
		return
	}
	var role bareRole
	if json.Unmarshal([]byte(encoded), &role) != nil || serveBare(role) != nil {
		os.Exit(1) // its clients report that it is gone
	}
	os.Exit(0)
}

// connection returns the two ends of a TCP connection, one of them for another process.
func connection() (ours net.Conn, theirs *os.File, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if ours, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	accepted, err := l.Accept()
	if err == nil {
		theirs, err = detach(accepted)
	}
	if err != nil {
		return nil, nil, errors.Join(err, ours.Close())
	}
	return ours, theirs, nil
}

// detach makes a file of a connection, for another process.
func detach(c net.Conn) (*os.File, error) {
	defer c.Close()
	return c.(*net.TCPConn).File()
}

// bareThroughput measures the CPU that bare nodes need to store n records of that size.
func bareThroughput(t *figures.Table, dir string, nodes, size, n int) error {
	return withBare(dir, nodes, false, func(b *bareCluster) error {
		chunk := perf.Noise(1 << 20)
		chunks := max(1, n*size/len(chunk))
		u, err := load{contender: &b.contender}.meter(func() error {
			var g errgroup.Group
			g.Go(func() error { return awaitSynced(b.producer, uint64(chunks*len(chunk))) })
			for range chunks {
				if _, err := b.producer.Write(chunk); err != nil {
					return errors.Join(err, g.Wait())
				}
			}
			return g.Wait()
		})
		t.Add(fmt.Sprintf("produce %d B, broker CPU s/GiB", size), bareColumn, u.cpu/(float64(chunks)/1024))
		return err
	})
}

// bareRecordSize is about what a batch with one record of 100 bytes takes.
const bareRecordSize = 200

// barePace measures bare nodes that get single records at a fixed rate, which a consumer waits for.
func barePace(ctx context.Context, t *figures.Table, dir string, nodes, rate int, span time.Duration) error {
	return withBare(dir, nodes, true, func(b *bareCluster) error {
		n := int(perf.Calls(rate, span))
		var took perf.Histogram
		u, err := load{contender: &b.contender}.meter(func() error {
			var g errgroup.Group
			g.Go(func() error { return awaitSynced(b.producer, uint64(n*bareRecordSize)) })
			g.Go(func() error { return b.receive(n, &took) })
			return errors.Join(b.send(ctx, rate, span), g.Wait())
		})
		if err != nil {
			return err
		}
		addPace(t, bareColumn, rate, took.Summary(), u)
		return nil
	})
}

// send sends records at a rate per second. Each begins with the time at which it was sent.
func (b *bareCluster) send(ctx context.Context, rate int, span time.Duration) error {
	record := perf.Noise(bareRecordSize)
	err := perf.Pace(ctx, rate, span, func(time.Time) error {
		binary.BigEndian.PutUint64(record, uint64(time.Now().UnixNano()))
		_, err := b.producer.Write(record)
		return err
	})
	if err != nil {
		b.kill() // ends the wait for the other records
	}
	return err
}

// receive requests records until it has n, and adds how long each took.
func (b *bareCluster) receive(n int, took *perf.Histogram) error {
	records, record := bufio.NewReaderSize(fetcher{b.consumer}, 1<<20), make([]byte, bareRecordSize)
	for range n {
		if _, err := io.ReadFull(records, record); err != nil {
			return err
		}
		took.Add(time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(record)))))
	}
	return nil
}

// fetcher sends a request before each read.
type fetcher struct{ net.Conn }

func (f fetcher) Read(p []byte) (int, error) {
	if _, err := f.Write([]byte("fetch")); err != nil {
		return 0, err
	}
	return f.Conn.Read(p)
}
