package directories

// Space returns the size of the disks that are online, their free bytes beyond the reserves, and the most of those that one has.
func (s *Set) Space() (total, free, maxFree int64) {
	for i, status := range s.Status() {
		if status.Total > 0 {
			spare := max(0, status.Free-s.dirs[i].store.Reserve())
			total, free, maxFree = total+status.Total, free+spare, max(maxFree, spare)
		}
	}
	return total, free, maxFree
}
