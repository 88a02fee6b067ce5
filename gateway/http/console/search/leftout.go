package search

// verdict is the result of a condition for a record.
type verdict int

const (
	rejected verdict = iota
	selected
	// The others say why the condition could not be applied. LeftOut explains them.
	undecoded
	notJSON
	incomparable
)

// LeftOut counts what a search has passed without knowing whether the filter selects it. What it has not reached, because of a limit
// or a partition that failed, is Result.Unsearched.
type LeftOut struct {
	// Undecoded records have a key or value that its schema or format can't read.
	Undecoded int64 `json:"undecoded,omitempty"`
	// NotJSON records have a value without fields to compare.
	NotJSON int64 `json:"not_json,omitempty"`
	// Incomparable records have a field or header of another type than the condition's, or a field that is nested too deeply.
	Incomparable int64 `json:"incomparable,omitempty"`
	// Deleted offsets were removed, usually by retention, before the search reached them.
	Deleted int64 `json:"deleted,omitempty"`
}

func (l *LeftOut) count(v verdict) {
	switch v {
	case undecoded:
		l.Undecoded++
	case notJSON:
		l.NotJSON++
	case incomparable:
		l.Incomparable++
	}
}

func (l LeftOut) plus(o LeftOut) LeftOut {
	return LeftOut{l.Undecoded + o.Undecoded, l.NotJSON + o.NotJSON, l.Incomparable + o.Incomparable, l.Deleted + o.Deleted}
}

func (l LeftOut) minus(o LeftOut) LeftOut {
	return LeftOut{l.Undecoded - o.Undecoded, l.NotJSON - o.NotJSON, l.Incomparable - o.Incomparable, l.Deleted - o.Deleted}
}
