package point

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// Surveyor carries out a survey while the batches of a partition are read in order. Its memory grows with the number of producers.
type Surveyor struct {
	// OnAbort, if it is set, is called for each transaction with an abort marker before the end.
	OnAbort func(msg.AbortedTransaction)

	survey    msg.Survey
	first     int64
	found     msg.Findings
	producers map[int64]*msg.SurveyedProducer
	open      int // producers with an open transaction
}

// NewSurveyor begins or resumes a survey.
func NewSurveyor(s msg.Survey) *Surveyor {
	v := &Surveyor{survey: s, first: s.From, producers: map[int64]*msg.SurveyedProducer{},
		found: msg.Findings{End: s.End, Aborted: map[int64]bool{}, Last: map[int64]msg.Commit{}, Beyond: map[int64]msg.Commit{}}}
	for _, o := range s.Open {
		v.producers[o.ProducerID] = &msg.SurveyedProducer{Open: &o}
	}
	if r, f := s.Resume, &v.found; r != nil {
		v.first, f.End, f.Emptied, f.Transactional = r.Paused.Next, r.End, r.Emptied, r.Transactional
		maps.Copy(v.producers, r.Paused.Producers)
		maps.Copy(f.Aborted, r.Aborted)
		maps.Copy(f.Last, r.Last)
		maps.Copy(f.Beyond, r.Beyond)
		f.Overlapping = r.Overlapping
	}
	for _, p := range v.producers {
		if p.Open != nil {
			v.open++
		}
	}
	return v
}

// First returns the offset from which the surveyor needs the batches.
func (v *Surveyor) First() int64 { return v.first }

// Done reports whether the survey needs no further batches.
func (v *Surveyor) Done() bool { return v.survey.Probe && v.found.Transactional }

// Pause returns the findings from which another surveyor resumes, at the offset next.
func (v *Surveyor) Pause(next int64) msg.Findings {
	f := v.found
	f.Paused = &msg.PausedSurvey{Next: next, Producers: v.producers}
	return f
}

// Add takes the next batch. It ignores those outside the survey.
func (v *Surveyor) Add(b record.Batch) error {
	if !b.Transactional() || b.LastOffset() < v.first || b.BaseOffset() >= v.survey.To {
		return nil
	}
	v.found.Transactional = true
	p := v.producers[b.ProducerID()]
	if p == nil {
		p = &msg.SurveyedProducer{Idle: v.survey.From}
		v.producers[b.ProducerID()] = p
	}
	if b.Control() {
		return v.addMarker(p, b)
	}
	if p.Open == nil {
		p.Open = &msg.OpenTransaction{ProducerID: b.ProducerID(), FirstOffset: b.BaseOffset()}
		if v.open++; v.open == 1 {
			v.found.Overlapping = b.BaseOffset()
		}
	}
	p.Open.Epoch = b.ProducerEpoch()
	p.Beyond = b.LastOffset() >= v.found.End
	return nil
}

func (v *Surveyor) addMarker(p *msg.SurveyedProducer, b record.Batch) error {
	m, err := b.Marker()
	if err != nil {
		return err
	}
	at, f := b.BaseOffset(), &v.found
	switch {
	case p.Open != nil && m.Commit:
		v.commit(p, at, msg.Commit{Epoch: m.ProducerEpoch, NewEpoch: m.ProducerEpoch != p.Open.Epoch, SharedTime: m.SharedTime,
			Time: b.MaxTimestamp()})
	case p.Open != nil && at < f.End && v.OnAbort != nil:
		v.OnAbort(msg.AbortedTransaction{ProducerID: m.ProducerID, FirstOffset: p.Open.FirstOffset, LastOffset: at})
	case p.Open == nil && m.Commit && p.Idle < f.End && at >= f.End:
		f.Emptied = lowest(f.Emptied, p.Idle)
	}
	if p.Open != nil && p.Open.FirstOffset < f.End && at >= f.End {
		p.AtEnd, f.Aborted[m.ProducerID] = p.Open, !m.Commit
	}
	if p.Open != nil {
		v.open--
	}
	p.Open, p.Beyond, p.Idle = nil, false, at+1
	return nil
}

// commit handles the commit marker of a producer's open transaction.
func (v *Surveyor) commit(p *msg.SurveyedProducer, at int64, c msg.Commit) {
	id, f := p.Open.ProducerID, &v.found
	p.Open.Commit = &c
	if first, ok := v.survey.Excluded[id]; ok && !c.Before(first) {
		f.End = min(f.End, at)
	}
	if at < f.End {
		f.Last[id] = c
	}
	if _, known := f.Beyond[id]; p.Beyond && !known {
		f.Beyond[id] = c
	}
}

// Findings returns the result, after the last batch.
func (v *Surveyor) Findings() msg.Findings {
	f := v.found
	for _, p := range v.producers {
		if o := cmp.Or(p.AtEnd, p.Open); o != nil && o.FirstOffset < f.End {
			f.Open = append(f.Open, *o)
		}
	}
	slices.SortFunc(f.Open, func(a, b msg.OpenTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return f
}
