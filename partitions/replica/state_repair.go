package replica

// DescribeState implements wal.Repairer.DecodeState. It returns zeros for a state that this release can't read.
func DescribeState(state []byte) (term uint64, logStart int64) {
	s, err := decodeState(state)
	if err != nil {
		return 0, 0
	}
	return s.term, max(s.logStart, s.remote.End) // uploaded records are not lost with their files
}
