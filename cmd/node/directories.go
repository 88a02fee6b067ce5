package node

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/gateway/kafka"
	"github.com/troupe/troupe/partitions/directories"
	"github.com/troupe/troupe/wal"
)

// openStore opens the store of one of the data directories.
func (n *Node) openStore(dir string, failed func(error)) (*wal.Store, error) {
	count := 1 + len(n.o.OtherDirs)
	store, err := wal.OpenStore(wal.Options{
		Dir: dir, TailMemory: n.o.TailMemory / int64(count), SegmentBytes: n.o.SegmentBytes, Reserve: n.o.Reserve, Stores: count,
		Log: n.log, Now: n.o.Clock.Now, Fatal: failed, Disk: n.o.Disk, Boot: n.o.Boot, CommitLogBytes: n.o.CommitLogBytes,
		Damaged: n.failOnCorruptMetadata, AwaitRound: actors.AwaitRound,
	})
	if err != nil {
		return nil, openError(dir, err)
	}
	if err := datadir.ProtectIdentity(dir); err != nil {
		n.log.Warn().Err(err).Str("data", dir).Msg("can't write the checksum and the copy of node.json; the next start tries again")
	}
	return store, nil
}

// openOtherDirectories opens all data directories but the first one. A directory that belongs to another node is refused,
// and one that can't be read is offline.
func (n *Node) openOtherDirectories() error {
	own := n.member.identity.Load()
	o := directories.Options{
		First: n.store, Pinned: metadataPartition.String(), Disk: n.o.Disk, Fatal: n.fatal, CopyRate: n.copyRate, Clock: n.o.Clock,
		Log:    n.log,
		Reopen: n.reopenLog,
	}
	isNew := map[string]bootstrap.OtherDirectory{}
	o.OpenStore = func(path string, failed func(error)) (*wal.Store, error) {
		store, err := n.openStore(path, failed)
		if id, created := isNew[path]; created && err == nil {
			err = datadir.IdentifyOther(store, path, id)
		}
		return store, datadir.ExplainUnwritable(err, path)
	}
	for _, path := range append([]string{n.o.Dir}, n.o.OtherDirs...) {
		d := directories.Directory{ID: own.Directory, Path: absolute(path)}
		if len(o.Directories) > 0 {
			id, known, err := datadir.ReadOther(d.Path, *own)
			if err != nil && !errors.As(err, new(*fs.PathError)) && !errors.Is(err, bootstrap.ErrDamaged) {
				return err
			}
			if d.ID, d.Err = id.Directory, datadir.ExplainUnwritable(err, d.Path); err != nil {
				d.ID = ""
			} else if !known {
				d.New = true
				if d.ID, err = bootstrap.NewID(n.o.Random); err != nil {
					return err
				}
				isNew[d.Path] = bootstrap.OtherDirectory{Version: bootstrap.OtherDirectoryVersion, Node: own.Node, First: own.Directory,
					Directory: d.ID}
			}
		}
		o.Directories = append(o.Directories, d)
	}
	var err error
	n.directories, err = directories.Open(o)
	return err
}

// absolute returns the path as DescribeLogDirs reports it.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// reopenLog makes the partition of a log open the log again, if partitions are running.
func (n *Node) reopenLog(log string) {
	if id, err := msg.ParseTopicPartition(log); err == nil && n.stage() >= actorsStarted {
		n.actors.host.ReopenLog(id)
	}
}

// room returns why a partition on this node can't take n more bytes, or nil if its disk has room for them.
func (n *Node) room(id msg.TopicPartition, bytes int) error {
	if all, several := n.deps.store.(*directories.Set); several {
		return all.RoomFor(id.String(), bytes)
	}
	return n.deps.store.Room(bytes)
}

// copyRate returns how many bytes per second replicas may be copied between data directories, or 0 for no limit.
func (n *Node) copyRate() int64 {
	v := configs.Resolve(msg.BrokerResource, "replica.alter.log.dirs.io.max.bytes.per.second", n.configs().Broker(n.image.Load()))
	if v.Value == nil {
		return 0
	}
	rate, _ := strconv.ParseInt(*v.Value, 10, 64) // validated when it was set
	return rate
}

// logDirs are the data directories as Kafka clients see them.
type logDirs struct{ *directories.Set }

var _ kafka.LogDirs = logDirs{}

func (l logDirs) Status() []kafka.LogDir {
	var all []kafka.LogDir
	for _, d := range l.Set.Status() {
		all = append(all, kafka.LogDir{Path: d.Path, Offline: d.Err != nil, Total: d.Total, Usable: d.Free})
	}
	return all
}

func (l logDirs) Place(id msg.TopicPartition) kafka.LogPlace {
	p := l.Set.Place(id.String())
	return kafka.LogPlace{Path: p.Path, Next: p.Next, Copied: p.Copied}
}

func (l logDirs) Move(id msg.TopicPartition, path string) error {
	err := l.Set.Move(id.String(), path)
	switch {
	case errors.Is(err, directories.ErrUnknown):
		return msg.Errorf(kerr.LogDirNotFound, "%v", err)
	case err != nil:
		return msg.Errorf(kerr.KafkaStorageError, "%v", err)
	}
	return nil
}
