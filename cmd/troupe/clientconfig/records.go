package clientconfig

import (
	"errors"
	"strings"
)

// Records are the properties that decide which records are read, and where they are stored. Only the commands that they concern validate
// them.
type Records struct {
	Isolation, Partitioner, PartitionerClass, IgnoresKeys string
}

func readRecords(get func(names ...string) string) Records {
	return Records{get("isolation.level"), get("partitioner"), get("partitioner.class"), get("partitioner.ignore.keys")}
}

// ReadsCommitted reports whether a consumer leaves out uncommitted records, as it does by default.
func (r Records) ReadsCommitted() (bool, error) {
	switch strings.ToLower(r.Isolation) {
	case "", "read_committed":
		return true, nil
	case "read_uncommitted":
		return false, nil
	}
	return false, errors.New("invalid isolation.level: want read_committed or read_uncommitted")
}
