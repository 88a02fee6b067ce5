package directories

// Space returns the size of the disks that are online, their free bytes beyond the reserves, and the most of those that one has.
func (s *Set) Space() (total, free, maxFree int64) {
	for i, status := range s.Status() {
		if status.Total > 0 {
			spare := s.dirs[i].spare(status)
			total, free, maxFree = total+status.Total, free+spare, max(maxFree, spare)
		}
	}
	return total, free, maxFree
}

// spare returns the free bytes beyond the reserve of a directory that is online.
func (d *directory) spare(status Status) int64 { return max(0, status.Free-d.store.Reserve()) }
