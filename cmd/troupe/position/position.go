package position

import (
	"errors"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/units"
)

// Position says where to start reading. The first of its fields that is set counts; if none is, reading starts at the
// log start.
type Position struct {
	End    bool
	Offset *int64
	Time   *time.Time
}

// Parse parses --from.
func Parse(text string, now time.Time) (Position, error) {
	switch text {
	case "start":
		return Position{}, nil
	case "end":
		return Position{End: true}, nil
	}
	if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
		if offset < 0 {
			return Position{}, errors.New("offsets begin at 0")
		}
		return Position{Offset: &offset}, nil
	}
	if ago, err := units.ParseDuration(text); err == nil {
		t := now.Add(-ago.Abs())
		return Position{Time: &t}, nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return Position{Time: &t}, nil
	}
	return Position{}, errors.New("want start, end, an offset, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m")
}

// Start converts s for package client.
func (s Position) Start() client.Start {
	switch {
	case s.End:
		return client.Latest()
	case s.Offset != nil:
		return client.AtOffset(*s.Offset)
	case s.Time != nil:
		return client.AtTime(*s.Time)
	}
	return client.Earliest()
}

func (s Position) Locate() overview.Position {
	return overview.Position{End: s.End, Offset: s.Offset, Time: s.Time}
}
