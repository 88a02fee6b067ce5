package deletion

import (
	"fmt"
	"slices"
	"strings"
)

// Cause is the reason why records would be deleted.
type Cause string

// The causes of a loss.
const (
	ByAge        Cause = "age"
	BySize       Cause = "size"
	ByCompaction Cause = "compaction"
	ByUntiering  Cause = "tiering"
)

// wordings take a number of records and a topic.
var wordings = map[Cause]string{
	ByAge:        "%s of %s by age",
	BySize:       "about %s of %s by size",
	ByCompaction: "up to %s of %s by compaction",
	ByUntiering:  "%s of %s with its objects",
}

// Loss is what a change would delete.
type Loss struct {
	Known   []Records `json:"known,omitempty"`
	Unknown []Unknown `json:"unknown,omitempty"`
}

// Records are those of one topic that would be deleted for one cause.
type Records struct {
	Topic   string `json:"topic"`
	Cause   Cause  `json:"cause"`
	Records int64  `json:"records"`
}

// Unknown names partitions or topics that may lose records, and the reason why that is not known.
type Unknown struct {
	Of     []string `json:"of"`
	Reason string   `json:"reason"`
}

// IsNone reports whether the change is known to delete nothing.
func (l Loss) IsNone() bool { return len(l.Known)+len(l.Unknown) == 0 }

func (l *Loss) add(topic string, cause Cause, records int64) {
	at := slices.IndexFunc(l.Known, func(r Records) bool { return r.Topic == topic && r.Cause == cause })
	if at < 0 {
		at, l.Known = len(l.Known), append(l.Known, Records{Topic: topic, Cause: cause})
	}
	l.Known[at].Records += records
}

func (l *Loss) addUnknown(of string, err error) {
	reason := err.Error()
	at := slices.IndexFunc(l.Unknown, func(u Unknown) bool { return u.Reason == reason })
	if at < 0 {
		at, l.Unknown = len(l.Unknown), append(l.Unknown, Unknown{Reason: reason})
	}
	l.Unknown[at].Of = append(l.Unknown[at].Of, of)
}

// named is how many items a sentence lists.
const named = 5

// String completes a sentence that begins with "the change".
func (l Loss) String() string {
	var clauses, known []string
	var more int64
	for i, r := range l.Known {
		if i < named {
			known = append(known, fmt.Sprintf(wordings[r.Cause], countedRecords(r.Records), r.Topic))
		} else {
			more += r.Records
		}
	}
	if more > 0 {
		known = append(known, "up to "+countedRecords(more)+" besides")
	}
	if known != nil {
		clauses = append(clauses, "deletes "+strings.Join(known, ", "))
	}
	for _, u := range l.Unknown[:min(named, len(l.Unknown))] {
		of := strings.Join(u.Of[:min(named, len(u.Of))], ", ")
		if len(u.Of) > named {
			of += fmt.Sprintf(" and %d more", len(u.Of)-named)
		}
		clauses = append(clauses, fmt.Sprintf("may delete records of %s, which can't be counted: %s", of, u.Reason))
	}
	if clauses == nil {
		return "deletes no records"
	}
	return strings.Join(clauses, "; it ")
}

func countedRecords(n int64) string {
	if n == 1 {
		return "1 record"
	}
	return fmt.Sprintf("%d records", n)
}
