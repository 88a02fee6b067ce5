package console

import (
	"net/http"
	"time"
	_ "time/tzdata" // a node's machine may have no database of time zones
)

// parseZone returns the time zone with a name or an offset. Without either it is UTC.
func parseZone(name string) (*time.Location, error) {
	if t, err := time.Parse("Z07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || zone == time.Local {
		return nil, fail(http.StatusUnprocessableEntity,
			"invalid zone: got %.40q, want a name like Europe/Oslo, or an offset like +01:00. In a URL, write + as %%2B", name)
	}
	return zone, nil
}
