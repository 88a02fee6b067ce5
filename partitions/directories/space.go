package directories

import (
	"os"
	"syscall"
)

// Space is the space of the disks that are online, in bytes.
type Space struct {
	Total, Free int64
	// Spare is what is free beyond the reserves, and MaxSpare the largest part of it on one disk.
	Spare, MaxSpare int64
}

// volume identifies the space that directories share. The size tells apart directories of one file system that have different quotas.
// Equal quotas count as one, which underestimates the space.
type volume struct {
	device uint64
	size   int64
}

// Space counts each file system once, however many directories are on it.
func (s *Set) Space() (sum Space) {
	counted := map[volume]bool{}
	for i, status := range s.Status() {
		v, online := volumeOf(status)
		if online && !counted[v] {
			counted[v] = true
			spare := s.dirs[i].spare(status)
			sum = Space{sum.Total + status.Total, sum.Free + status.Free, sum.Spare + spare, max(sum.MaxSpare, spare)}
		}
	}
	return sum
}

func volumeOf(status Status) (v volume, online bool) {
	if status.Total <= 0 {
		return v, false
	}
	info, err := os.Stat(status.Path)
	if err != nil {
		return v, false
	}
	return volume{uint64(info.Sys().(*syscall.Stat_t).Dev), status.Total}, true
}

// spare returns the free bytes beyond the reserve of a directory that is online.
func (d *directory) spare(status Status) int64 { return max(0, status.Free-d.store.Reserve()) }
