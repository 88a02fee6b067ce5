// Package wal is the log of one partition, built on tidwall/wal, and what the logs of a node share: the lock on the
// data directory, the syncer, the commit log, the journal, and the limits for memory and disk space.
//
// It guarantees the following:
//
//   - What Sync has reported as durable is still there after a crash, byte for byte.
//   - Damaged data is never returned.
//   - Data that may have been acknowledged is never cut off.
//   - After a failed write or sync, the log never reports success for what may be lost.
//
// The package must not interpret records beyond the frame's header, except to look up timestamps and to rebuild
// the index of aborted transactions (with the record package). It must not decide what is committed, and readers must
// never wait for a writer's I/O.
//
// Once raft has accepted a proposal, the partition's actor appends its frame here with one write (append.go) and asks
// the syncer to make it durable (syncer.go). Readers fetch it with pread (read.go), or get its position in the file
// (read_sections.go).
//
// # The commit log
//
// Syncing a file costs several writes of the disk, however few bytes it got. So small appends become durable in the commit log, one
// file for all logs of the directory: a single direct write holds all that arrived during the previous one (commit.go). Its blocks
// were written before, so the write changes no metadata of the file system. The segments get the same bytes through the page cache,
// and readers never use the commit log.
// A paced checkpoint syncs them later, and frees that part of the commit log (checkpoint.go). After
// a crash, the next start writes the appends to their segments again (replay.go).
//
//   - The commit log holds appended bytes only. Hard states, owners and closed logs stay in the journal, so replay can't roll a vote
//     back. A request that has one of these or a new file syncs its files instead (sync_files.go). So does one whose log would have
//     more than 128 KiB waiting for a response, or has a backlog on a saturated disk (48 KiB waiting, and 512 KiB of all logs), whose
//     throughput a second write would halve. All do while the commit log is full, or has no room to grow.
//   - A checkpoint begins after about 30 s, or when the commit log is half full and can't grow. It syncs a few files at a time. A file
//     that has received 512 KiB is synced earlier, by itself. After eight of those syncs for each file, a checkpoint adds little. It
//     then begins early, so that the commit log need not grow for a few busy logs.
//   - A log is acknowledged only up to its first hole. Responses are in order per log, whichever way the requests took (log_syncs.go).
//     After a write without a sync (SyncLater), the next request syncs the file.
//   - A log's name and the names of its files are used again after a removal, an installation or a move. So each opening of a log gets
//     a generation in the journal with its first change, which syncs the files. Replay skips appends of other generations.
//   - Recovery points advance only by file syncs. Sealing, truncating and closing a log force that sync, and with them forks and moves.
//   - A file keeps its descriptor until it is synced, since a new one may miss a write-back error. A shortage of descriptors syncs all
//     files. After a failed sync, no part of the commit log is freed.
//   - Replay comes after the installations and removals that a crash has interrupted, and before any log opens. It never writes to a
//     file that a manifest lists, and replaces a file that has other names with a copy first.
//   - Records that their logs have deleted don't stay in freed blocks: they are overwritten or erased within minutes (commitlog_erase.go).
//   - One write is in flight at a time, and the journal records the last acknowledged one about once a second. A commit log that ends
//     before that one, or has a gap, is corrupt and not torn. OpenStore then fails, since any log may lack acknowledged entries.
//
// # Group commit
//
// Appends that don't use the commit log share cycles of file syncs. One cycle runs at a time, since Linux reports a write error to only
// one sync of a file. On ext4 with a slow disk, a cycle for logs with a backlog first writes their data back, and admits the requests
// that arrive meanwhile (group_commit.go). So a producer waits for one commit of the file system's journal, and not for two or more.
//
// # Write-behind
//
// A log whose requests keep using the commit log collects its small appends in memory, at their final positions, and hands them to
// tidwall/wal together (write_behind.go). Readers get these bytes from the segment's buffer (write_buffer.go). A buffer collects up to
// 128 KiB of appends below 40 KiB, and a node's buffers take at most 16 MiB.
//
//   - recovery point <= synced <= written. The buffer is flushed when it is full, about once a second, and before any other write, sync,
//     sealing, truncation, offer, patch or closing of the file.
//   - Entries that are acknowledged before their sync, as with acks=1 and write.caching, are never buffered (AllowBuffering).
//     Nor are those of partitions with fewer than three replicas, whose files must survive a killed process by themselves.
//   - Disk space is reserved first, up to 512 KiB beyond the file's length, so a full disk rejects an append and never an acknowledged
//     entry. Closing the file frees the rest, as does the start after a crash.
//   - Without a reservation or without memory, appends write through. Space is reserved only on ext4, XFS and tmpfs, and only while twice
//     the disk's reserve is free.
//   - A failed flush is a failed sync: the store stops, and the next start replays the commit log.
//
// # When verification is skipped
//
// Every frame is verified when it is read, with one exception. A reader that can send file contents directly gets only
// the position of a large frame, if this process has written or verified that frame within the last five minutes
// (verified.go). The log doesn't notice corruption that happens between that and the sending. It is detected by the
// batch's own checksum if the client verifies it: the Java client does by default, librdkafka if check.crcs is set.
//
// Within five minutes, the data most likely comes from the page cache, where it was intact. After that, after a start,
// and after any damage was found in the segment, the frame is verified first.
//
// A reader that has its own checksums for the parts of a batch gets the position of any large frame (ReadOptions.Unverified).
//
// # Light and heavy clients
//
// A disk serves its queue in order, so a small write waits for all that was issued before it. While a light client appends (load.go), one
// pacer per store therefore limits the bulk I/O in flight to what the disk does in a few milliseconds (pacer.go):
//
//   - Large appends and checkpoints are written back in pieces before their sync, and other requests pass them (write_back.go).
//   - Files of compaction, transfers and moves are written back in the same way (paced_disk.go).
//   - Large reads that miss the page cache are done in pieces, without the kernel's read-ahead or sendfile.
//
// Write-backs, the reads of logs' owners and all other reads queue apart, so no sync and no vote waits for a consumer's turn. The limit
// follows the duration of small writes: those of the commit log, or else probes (pacer_probe.go).
//
// A write-back makes nothing durable, and its error is a failed sync. What the kernel writes back by itself is not paced.
//
// # Old data
//
// At the end of a file, a read has the kernel fetch the beginning of the next one (read.go). Consumers of the same old data share the
// page cache, so the disk is read once if they are less than the cache's size apart. A follower's log that nobody reads
// keeps only its end there (evict.go).
//
// # The data directory
//
//	LOCK                 locked by the process that uses the directory (layout.go)
//	format               the version of this layout
//	clean                exists between a clean stop and the next start, with the journal's checksum (clean_mark.go)
//	boot                 the kernel's boot in which the directory was last used (boot.go)
//	journal              hard states, owners and recovery points of all logs, and what closed logs look like
//	                     (journal_format.go, idle.go)
//	commitlog            the last small appends of all logs (commitlog_format.go)
//	ballast              reserved space that is freed when the disk is full (disk_space.go)
//	trash/               removed logs that are being deleted (trash.go), and unfinished copies of others (copy.go)
//	incoming/NAME/       the files received so far of a log that another replica sends (incoming.go)
//	incoming/NAME.fork/    the files of a log that is being forked (fork.go)
//	incoming/NAME.install  marks these files as the log, until they are in partitions/NAME (install.go)
//	damaged/NAME-TIME/   a log or the journal as it was before a repair (repair.go); only its name is read
//	damaged/NAME-TIME.tmp/ a repaired log, until it is in partitions/NAME (repair_swap.go)
//	partitions/NAME/     one log
//	    manifest                     which segments belong to the log, once one was sealed (log_manifest.go)
//	    manifest.more                the newest sealed segments of a long log (log_manifest_more.go)
//	    corrupt                      where entries are known to be corrupt (holes.go)
//	    00000000000000000001         a segment: entries from index 1 on, as tidwall/wal writes them (frame.go)
//	    00000000000000000001.index   its sparse index, which can be rebuilt (sidecar_format.go)
//	    00000000000000000001-5d1c09ae  a segment from which records were removed; it has the same companions
//	    00000000000000000001.aborted the aborted transactions whose markers it holds, if any (aborted.go)
//	    00000000000000000001.txn     its length says how many that file has
//	    00000000000000000900.state   the owner's state as of index 900 (state.go)
//	    00000000000000000900.saved   empty; says that there is such a state
//
// This is format 2. Format 1 had no manifests, and is upgraded by the next start: from then on, earlier releases refuse
// the directory. Its logs are read as they are, and each gets a manifest when its files next change.
//
// While the commit log is in use, the format and the journal's version are 3, so releases that would not replay it reject the directory.
// A clean stop syncs all files, removes the commit log's records from the journal, sets both back to 2, and deletes the commit log.
//
// The format becomes 4, for good, when a log first uses tiered storage (tiered.go).
//
// # How tidwall/wal is used
//
// tidwall/wal only writes. There is one tidwall log per directory, opened for the first write, with NoSync and an
// unlimited segment size. So it never syncs, starts a new segment, truncates or reads. To start a new segment, this
// package creates the next file, empty, and gives tidwall/wal that file as its tail. Truncating,
// dropping whole files, reading and recovery are also done here. tidwall/wal gets its buffers only for the duration of a
// write (lend.go). A tail that was closed to save descriptors is opened again without being read (resume.go).
//
// # Files
//
// A file's name is a number that is greater than those of all earlier files of the log, and is never used again. It is
// the index of the first entry, or slightly more after a truncation. A file is only appended to, and only while it is the
// tail. Earlier releases preallocated the tail, so a file that one of them left in a crash may end with zeros. Dropping and
// truncating entries replaces the manifest. Then the files that are no longer listed are deleted, and a file that was cut
// stays as it is: the manifest says how much of it belongs to the log.
//
// The manifest is written in the background after the sync that made a sealed segment durable. That costs two syncs, and none for an
// append. A long log mostly appends to a second file instead (log_manifest_more.go). Recovery finds unlisted segments by their names, and
// a missing one by the gap that it leaves below the recovery point.
//
// Sealed segments can be replaced by one that lacks some of their records (replace.go). It covers the same indexes and
// offsets, with gaps, and its entries can't be read by their index. So three places may differ: the first file, the log
// start, which is the offset of its first record, and FirstIndex, from which on entries can be read by their index. The
// terms are known from the log start on. A replaced file is deleted once no reader and no transfer needs it, or when
// the log is closed. The garbage collector finds that out, unless the disk is short of space and the owner says so (replace_space.go).
//
// A log can begin with the files of another one (fork.go). These are shared by hard links, so a file that belonged to
// another log once is never written to or cut. The exception to these rules is a patch, which writes the bytes that a file had
// before it became corrupt (patch.go).
//
// # Assumptions about the disk
//
//   - After a successful sync, the data survives a power failure. After a failed sync, nothing is known about any data
//     written before. The store must not be used any more (Options.Fatal), and the next start finds out. Linux reports it
//     once, marks the lost pages clean and keeps them. Until the machine restarts, the page cache therefore shows data
//     that the device doesn't have, and later syncs succeed. So after an unclean stop, the journal and everything
//     beyond a recovery point are read from the device (uncache.go). Some kernels can't read the lost blocks at all; then
//     the file is copied from the page cache, or if that has evicted a part, the lost blocks become holes. Logs that were written without
//     syncs are marked as after a power failure (boot.go).
//   - A direct write is durable when it has succeeded. Until then each of its sectors may be old or new, and no other one changes.
//   - Allocated space reads as zeros until it is written.
//   - After a power failure, any subset of the unsynced sectors may have been written. The file's length may be
//     anything between the synced and the written length, with zeros or garbage in place of missing data.
//   - Synced bytes aren't changed by later writes after them, even in the same sector.
//   - A file's creation, removal or renaming is durable once its directory was synced. Renaming is atomic. The parents of a new data
//     directory are synced too, so that a power failure can't take it away.
//   - Any data may become corrupt at any time. A CRC-32C of each entry detects that. The log keeps one copy; redundancy
//     comes from replication.
//   - On ext4 and XFS, since Linux 5.8, syncing the whole file system reports the same errors as syncing each file.
//     Overlayfs and FUSE report success even if writes failed. There, and on unknown file systems, each file is synced
//     individually.
//
// # Recovery
//
// The journal holds a recovery point for each log, up to which the log was synced. It is written after that sync,
// without a sync of its own, and is durable within about a second. So it may be outdated, but never claims too much.
// Replay moves it to the end of the appends that follow it without a hole.
//
// One piece of code tells whole from torn, corrupt and left over (judge.go). Recovery has it read as little as the following rules allow.
// Inspect and Repairer have it read every entry (survey.go), so they also find the corruption that recovery leaves to readers.
//
//   - A segment that the manifest lists isn't read. It was synced, and readers verify what they read.
//   - Another segment below the recovery point isn't read if its sidecar has a summary that agrees with the file's length
//     and with the neighbouring segments. It was synced, and readers verify what they read. If the sidecar is missing or
//     bad, the segment is scanned.
//   - Every entry from the last index point within the synced part to the end of the log is verified.
//   - Zeros at the end of a file where no entry is missing are space that was allocated in advance.
//   - A bad entry beyond the recovery point is a torn write. The log is cut there, including any valid entries that
//     follow, since unsynced writes survive in any subset. An entry is bad if it is zero, empty, incomplete or garbage;
//     an empty entry is never valid.
//   - A bad entry below the recovery point, a file that is too short, and a missing file or directory are damage.
//     Nothing is cut or repaired. The log opens, its intact parts can be read, and appends are refused. Its owner sees
//     Damage, stops voting, and fetches the log from another replica.
//   - A manifest that is corrupt, or that the files contradict, is damage. If the log was compacted, truncated or forked, none of it can
//     be read until a repair has rebuilt the manifest (repair_manifest.go).
//   - Data that the disk fails to read is damage, wherever it is.
//   - A missing, corrupt or outdated index of aborted transactions is rebuilt from the log.
//   - An unreadable or missing state of the owner is damage if the log no longer reaches back to the previous state.
//   - Valid entries beyond the recovery point are synced before Open returns, because raft treats what it finds as
//     durable.
//   - After a power failure, the journal on disk may lack about the last second of acknowledged writes. An entry from
//     that second that is also corrupt is mistaken for a torn write. That requires a power failure and a disk that
//     loses synced data, both at once. (If only the process is killed, the journal loses nothing.) Ruling this out
//     would cost a second sync in every cycle.
//   - A torn end of the journal is cut off. Damage before that is an error of OpenStore, since a vote may be lost. If
//     only the very last record is bad, the two can't be distinguished, and it is treated as torn. After a clean stop, any
//     change of the journal is damage. A repair salvages it, and marks every log as Forgot (repair_journal.go).
//   - Damage that is found later, by a reader, is returned to that reader and listed. Appends continue, and the owner
//     decides what to do. If the damage keeps tidwall/wal from opening the tail, which it reads as a whole, the log
//     continues in a new segment.
//
// The next start completes any change that a crash has interrupted. DropHead and TruncateBack replace the manifest before
// they delete files. TruncateBack first moves the recovery point back. Remove moves the log to the trash before the
// journal forgets it. Install first makes its plan durable, and then moves the old log to the trash and the new one into
// place.
package wal
