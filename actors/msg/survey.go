package msg

// SurveyPartition asks a partition's leader about its transactions, to find the point of a copy (actors/point). It changes nothing.
type SurveyPartition struct {
	Completion
	// Survey is what to read for Findings. If it is nil, only Position is answered.
	Survey *Survey `json:"survey,omitempty"`

	Position Position `json:"-"`
	Findings Findings `json:"-"`
}

// Position is where a partition stands.
type Position struct {
	// End is the high watermark, and Open are the transactions that are open there.
	End  int64             `json:"end"`
	Open []OpenTransaction `json:"open,omitempty"`
	// From is an offset from which a Survey can begin: End, or the last stable offset.
	From int64 `json:"from"`
	// Start is the log start, and Compacted is set if compaction has begun to cover the log. Only points in the past need them.
	Start     int64 `json:"start"`
	Compacted bool  `json:"compacted,omitempty"`
	// Sealed is set if the leader rejects producers because the topic is linked, and all that it has accepted is before End.
	Sealed bool `json:"sealed,omitempty"`
}

// Survey reads the offsets from From up to but not including To, for a copy that ends at End.
type Survey struct {
	// From is -1 for the log start. Open are the transactions that are open there.
	From int64             `json:"from"`
	Open []OpenTransaction `json:"open,omitempty"`
	End  int64             `json:"end"`
	To   int64             `json:"to"`
	// Excluded has, by producer id, the first commit that the copy must not have.
	Excluded map[int64]Commit `json:"excluded,omitempty"`
	// Probe ends the survey at the first batch of a transaction. Only Findings.Transactional is valid then.
	Probe bool `json:"probe,omitempty"`
	// Resume, if it is set, continues this survey after Findings that are Paused.
	Resume *Findings `json:"resume,omitempty"`
}

// Findings are the result of a Survey. The maps are by producer id.
type Findings struct {
	// End is that of the Survey, or the offset of the first marker before it that is excluded.
	End int64 `json:"end"`
	// Open are the transactions that are open at End, ordered by FirstOffset, with their Commit if one follows. Aborted has
	// those for which an abort marker follows.
	Open    []OpenTransaction `json:"open,omitempty"`
	Aborted map[int64]bool    `json:"aborted,omitempty"`
	// Last is the last commit before End, and Beyond the first one of a transaction with records from End on.
	Last   map[int64]Commit `json:"last,omitempty"`
	Beyond map[int64]Commit `json:"beyond,omitempty"`
	// Emptied is the lowest offset at which a transaction may have begun that commits after End, and of which no batch is left.
	Emptied *int64 `json:"emptied,omitempty"`
	// Overlapping is the offset from which on some transaction has been open at every offset. It is valid if Open is not empty, and the
	// survey has read up to End.
	Overlapping int64 `json:"overlapping,omitempty"`
	// Transactional is set if any batch belongs to a transaction.
	Transactional bool `json:"transactional,omitempty"`
	// Paused is set if the survey is not complete. A leader reads for a limited time, so that no request times out.
	Paused *PausedSurvey `json:"paused,omitempty"`
}

// PausedSurvey is the state of a survey before the offset Next.
type PausedSurvey struct {
	Next      int64                       `json:"next"`
	Producers map[int64]*SurveyedProducer `json:"producers,omitempty"`
}

// SurveyedProducer is a transactional producer as of the last batch that a survey has read.
type SurveyedProducer struct {
	Open   *OpenTransaction `json:"open,omitempty"`
	Beyond bool             `json:"beyond,omitempty"` // Open has records from the end on
	Idle   int64            `json:"idle"`             // the offset after its last marker
	// AtEnd is the transaction that was open at the end, once its marker was read.
	AtEnd *OpenTransaction `json:"atEnd,omitempty"`
}

// Commit describes a commit marker. It tells the transactions of a producer apart, in the same way in all partitions.
type Commit struct {
	Epoch int16 `json:"epoch"`
	// NewEpoch is set if the transaction's records have an earlier epoch (TransactionV2), so that Epoch identifies it. Otherwise
	// Epoch and Time do, if SharedTime is set (Marker.Time). Release 28375a93 and Kafka take each partition's own time.
	NewEpoch   bool  `json:"newEpoch,omitempty"`
	SharedTime bool  `json:"sharedTime,omitempty"`
	Time       int64 `json:"time"`
}

// Before reports whether c ends an earlier transaction of its producer than d.
func (c Commit) Before(d Commit) bool {
	switch {
	case c.Epoch != d.Epoch:
		return c.Epoch < d.Epoch
	case c.NewEpoch || d.NewEpoch:
		return !d.NewEpoch
	}
	return c.Time < d.Time
}
