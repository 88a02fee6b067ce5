package metrics

import (
	"testing"
	"time"

	"github.com/troupe/troupe/coordinator/group"
)

func TestAbandonedGroupsDisplaceNoSeriesOfAnotherTeam(t *testing.T) {
	all := []namedBacklog{
		{&group.Backlog{Group: "old-1", Records: 900}, "hr.x"}, {&group.Backlog{Group: "old-2", Records: 800}, "hr.y"},
		{&group.Backlog{Group: "old-3", Records: 700}, "hr.x"}, {&group.Backlog{Group: "crashed", Records: 5}, "shop.orders"},
		{&group.Backlog{Group: "running", Members: 1}, "shop.orders"},
	}
	(&namedScrape{limit: 3}).shareSeries(all)
	if got, want := all[0].Group+" "+all[1].Group+" "+all[2].Group, "running old-1 crashed"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestGroupsThatHaveJustStoppedKeepTheirSeries(t *testing.T) {
	now := time.Unix(1e9, 0)
	stopped := func(name, topic string, lag int64, ago time.Duration) namedBacklog {
		return namedBacklog{&group.Backlog{Group: name, Records: lag, Measured: now, Used: now.Add(-ago)}, topic}
	}
	all := []namedBacklog{stopped("old-1", "hr.x", 900, 48*time.Hour), stopped("old-2", "shop.orders", 800, 48*time.Hour),
		stopped("earlier", "shop.orders", 700, time.Hour), stopped("crashed", "shop.orders", 5, time.Minute)}
	(&namedScrape{limit: 2}).shareSeries(all)
	if got, want := all[0].Group+" "+all[1].Group, "crashed earlier"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
