package point

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// Surveyor carries out a survey while the batches of a partition are read in order. Its memory grows with the number of producers.
type Surveyor struct {
	// OnAbort, if it is set, is called for each transaction with an abort marker before the end.
	OnAbort func(msg.AbortedTransaction)

	survey    msg.Survey
	found     msg.Findings
	producers map[int64]*producer
}

// producer is a transactional producer as of the last batch.
type producer struct {
	open   *msg.OpenTransaction
	beyond bool  // open has records from the end on
	idle   int64 // the offset after its last marker
	// atEnd is the transaction that was open at the end, once its marker was read.
	atEnd *msg.OpenTransaction
}

// NewSurveyor begins a survey.
func NewSurveyor(s msg.Survey) *Surveyor {
	v := &Surveyor{survey: s, producers: map[int64]*producer{},
		found: msg.Findings{End: s.End, Aborted: map[int64]bool{}, Last: map[int64]msg.Commit{}, Beyond: map[int64]msg.Commit{}}}
	for _, o := range s.Open {
		v.producers[o.ProducerID] = &producer{open: &o}
	}
	return v
}

// Add takes the next batch. It ignores those outside the survey.
func (v *Surveyor) Add(b record.Batch) error {
	if !b.Transactional() || b.LastOffset() < v.survey.From || b.BaseOffset() >= v.survey.To {
		return nil
	}
	p := v.producers[b.ProducerID()]
	if p == nil {
		p = &producer{idle: v.survey.From}
		v.producers[b.ProducerID()] = p
	}
	if b.Control() {
		return v.addMarker(p, b)
	}
	if p.open == nil {
		p.open = &msg.OpenTransaction{ProducerID: b.ProducerID(), FirstOffset: b.BaseOffset()}
	}
	p.open.Epoch = b.ProducerEpoch()
	p.beyond = b.LastOffset() >= v.found.End
	return nil
}

func (v *Surveyor) addMarker(p *producer, b record.Batch) error {
	m, err := b.Marker()
	if err != nil {
		return err
	}
	at, f := b.BaseOffset(), &v.found
	switch {
	case p.open != nil && m.Commit:
		v.commit(p, at, msg.Commit{Epoch: m.ProducerEpoch, NewEpoch: m.ProducerEpoch != p.open.Epoch, Time: b.MaxTimestamp()})
	case p.open != nil && at < f.End && v.OnAbort != nil:
		v.OnAbort(msg.AbortedTransaction{ProducerID: m.ProducerID, FirstOffset: p.open.FirstOffset, LastOffset: at})
	case p.open == nil && m.Commit && p.idle < f.End && at >= f.End:
		f.Emptied = lowest(f.Emptied, p.idle)
	}
	if p.open != nil && p.open.FirstOffset < f.End && at >= f.End {
		p.atEnd, f.Aborted[m.ProducerID] = p.open, !m.Commit
	}
	p.open, p.beyond, p.idle = nil, false, at+1
	return nil
}

// commit handles the commit marker of a producer's open transaction.
func (v *Surveyor) commit(p *producer, at int64, c msg.Commit) {
	id, f := p.open.ProducerID, &v.found
	p.open.Commit = &c
	if first, ok := v.survey.Excluded[id]; ok && !c.Before(first) {
		f.End = min(f.End, at)
	}
	if at < f.End {
		f.Last[id] = c
	}
	if _, known := f.Beyond[id]; p.beyond && !known {
		f.Beyond[id] = c
	}
}

// Findings returns the result, after the last batch.
func (v *Surveyor) Findings() msg.Findings {
	f := v.found
	for _, p := range v.producers {
		if o := cmp.Or(p.atEnd, p.open); o != nil && o.FirstOffset < f.End {
			f.Open = append(f.Open, *o)
		}
	}
	slices.SortFunc(f.Open, func(a, b msg.OpenTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return f
}
