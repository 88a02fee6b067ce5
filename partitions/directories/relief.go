package directories

import "cmp"

const (
	// A disk is relieved once its logs take relieveAbove of their space, and a move fills another to at most fillTo. That begins
	// before the controller moves replicas to other nodes, which costs more.
	relieveAbove = 0.7
	fillTo       = 0.9
	// leastGain is how many times the source's free space the target must have left. So logs don't move back and forth, nor between
	// directories on one file system.
	leastGain = 1.25
)

// LogSize is the size of a log's files.
type LogSize struct {
	Log   string
	Bytes int64
}

// usage is what a directory that is online holds.
type usage struct {
	path       string
	used, free int64 // by logs; beyond the reserve
	movable    []LogSize
}

// shareWith returns the share of their space that the logs take with more bytes. Other files on the disk don't count.
func (u usage) shareWith(more int64) float64 {
	return float64(u.used+more) / float64(max(1, u.used+u.free))
}

// relief is a move that makes room on a disk.
type relief struct {
	LogSize
	from, to usage
}

// headroom returns the free space of the fuller of the two disks after the move.
func (r relief) headroom() int64 { return min(r.from.free+r.Bytes, r.to.free-r.Bytes) }

func (r relief) helps() bool {
	return r.Bytes > 0 && r.from.shareWith(0) > relieveAbove && r.to.shareWith(r.Bytes) <= fillTo &&
		float64(r.to.free-r.Bytes) > leastGain*float64(r.from.free)
}

// beats prefers the source with the least free space, then the most headroom, then the emptiest target.
func (r relief) beats(o relief) bool {
	return cmp.Or(cmp.Compare(o.from.free, r.from.free), cmp.Compare(r.headroom(), o.headroom()), cmp.Compare(r.to.free, o.to.free)) > 0
}

// planRelief returns the best of the moves that help.
func planRelief(disks []usage) (best relief, found bool) {
	for _, from := range disks {
		for _, to := range disks {
			for _, log := range from.movable {
				r := relief{log, from, to}
				if r.helps() && (!found || r.beats(best)) {
					best, found = r, true
				}
			}
		}
	}
	return best, found
}
