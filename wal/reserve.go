package wal

// Reserve returns the bytes of the disk that producers can't use.
func (s *Store) Reserve() int64 { return s.space.reserve }
