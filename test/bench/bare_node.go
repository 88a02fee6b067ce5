package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// A bare node makes only the system calls that no broker can avoid which syncs its partitions' files before it answers. It has
// one thread, and no protocol, checksums, indexes or elections. So its CPU is about the least that such a broker can use on
// this machine. The benchmark starts itself as these nodes, with their connections as inherited descriptors.

// bareVariable is set in the environment of a bare node, to its role.
const bareVariable = "TROUPE_BENCH_BARE_NODE"

// bareRole says what a bare node does. Its descriptors are, from 3 on: its writer, its followers, and its consumer.
type bareRole struct {
	Dir       string
	Followers int
	Consumer  bool
	Follows   bool // it drops what it has synced from the page cache, as Troupe's followers do
}

// bareNode appends what its writer sends, and answers with the number of bytes that a majority has synced.
type bareNode struct {
	bareRole
	writer, consumer *os.File
	followers        []*os.File
	logs             [partitions]*os.File
	total, evicted   uint64 // bytes
	small            [4096]byte
}

// evictionBytes is after how many bytes a follower drops its files from the page cache.
const evictionBytes = 16 << 20

// serveBare is a bare node, until its writer disconnects.
func serveBare(role bareRole) (err error) {
	n := &bareNode{bareRole: role, writer: os.NewFile(3, "writer")}
	for i := range role.Followers {
		n.followers = append(n.followers, os.NewFile(uintptr(4+i), "follower"))
	}
	if role.Consumer {
		n.consumer = os.NewFile(uintptr(4+role.Followers), "consumer")
	}
	for i := range n.logs {
		if n.logs[i], err = os.Create(filepath.Join(role.Dir, fmt.Sprintf("%d-%d", os.Getpid(), i))); err != nil {
			return err
		}
		if err := allocate(n.logs[i], 1<<20); err != nil {
			return err
		}
	}
	buf := make([]byte, 4<<20)
	for round := 0; ; round++ {
		size, err := n.writer.Read(buf)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := n.commit(n.logs[round%partitions], buf[:size]); err != nil {
			return err
		}
	}
}

// commit replicates and syncs records, answers for them, and sends them to the consumer.
func (n *bareNode) commit(log *os.File, records []byte) error {
	n.total += uint64(len(records))
	for _, f := range n.followers {
		if _, err := f.Write(records); err != nil {
			return err
		}
	}
	if _, err := log.Write(records); err != nil {
		return err
	}
	if err := syncData(log); err != nil {
		return err
	}
	majority := len(n.followers) / 2
	if err := n.awaitFollowers(n.followers[:majority]); err != nil {
		return err
	}
	if _, err := n.writer.Write(binary.BigEndian.AppendUint64(n.small[:0], n.total)); err != nil {
		return err
	}
	if n.consumer != nil {
		if _, err := n.consumer.Read(n.small[:]); err != nil { // its request
			return err
		}
		if _, err := n.consumer.Write(records); err != nil {
			return err
		}
	}
	return errors.Join(n.awaitFollowers(n.followers[majority:]), n.evict())
}

func (n *bareNode) awaitFollowers(followers []*os.File) error {
	for _, f := range followers {
		if err := awaitSynced(f, n.total); err != nil {
			return err
		}
	}
	return nil
}

// awaitSynced reads a bare node's answers until it has synced that many bytes.
func awaitSynced(answers io.Reader, total uint64) error {
	for answer := [8]byte{}; binary.BigEndian.Uint64(answer[:]) < total; {
		if _, err := io.ReadFull(answers, answer[:]); err != nil {
			return fmt.Errorf("waiting for a bare node to sync %d bytes: %w", total, err)
		}
	}
	return nil
}

func (n *bareNode) evict() (err error) {
	if !n.Follows || n.total-n.evicted < evictionBytes {
		return nil
	}
	n.evicted = n.total
	for _, log := range n.logs {
		err = errors.Join(err, dropCached(log.Name()))
	}
	return err
}
