package importer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
)

func TestOnlyAHigherLowestSchemaIDOfTheSourceIsADifference(t *testing.T) {
	with := func(id string) []kadm.Config { return []kadm.Config{{Key: configs.MinSchemaID, Value: &id}} }
	for source, want := range map[string]int{"1": 0, "20000": 0, "100002": 1} {
		if got := compareBrokers(with(source), with("20000")); len(got) != want {
			t.Errorf("%s at the source: got the differences %+v, want %d", source, got, want)
		}
	}
}
