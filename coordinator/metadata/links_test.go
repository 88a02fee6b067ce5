package metadata

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func linkNamed(name string, version int64) LinkSet {
	return LinkSet{msg.ClusterLink{Name: name, Version: version, SourceCluster: "east", Settings: msg.LinkSettings{Bootstrap: "e:1"},
		Credentials: msg.LinkCredentials{TLS: true, Key: "secret key", User: "ann", Password: "secret"},
		Topics:      map[string]msg.LinkTopic{"a": {State: msg.TopicFailedOver, ID: msg.TopicID{9}, Shared: []int64{4}}}}}
}

func checkLinks(t *testing.T, of string, i *Image, want ...LinkSet) {
	t.Helper()
	var got []LinkSet
	for _, l := range i.Links() {
		got = append(got, LinkSet{*l})
		if found, _ := i.Link(l.Name); found != l {
			t.Errorf("link %s of %s: got %+v, want %+v", l.Name, of, found, l)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the links of %s: got %+v, want %+v", of, got, want)
	}
}

var foundedWithLinks = ClusterFounded{ClusterID: "c", Level: FeatureLevel}

func TestLinksAreSortedAndEarlierImagesKeepTheirs(t *testing.T) {
	a, b, c := linkNamed("a", 1), linkNamed("b", 1), linkNamed("c", 1)
	before := apply(Empty(), []Record{foundedWithLinks, c, a, b})
	checkLinks(t, "the image after a change", apply(before, []Record{linkNamed("b", 2)}), a, linkNamed("b", 2), c)
	checkLinks(t, "the image after a deletion", apply(before, []Record{LinkDeleted{"a"}}), b, c)
	checkLinks(t, "the earlier image", before, a, b, c)
}

func TestSnapshotRecreatesLinksWithTheirCredentials(t *testing.T) {
	rnd, log := rand.New(rand.NewPCG(1, 1)), &fakeLog{}
	log.write(rnd, []Record{foundedWithLinks, linkNamed("b", 1), linkNamed("gone", 1)})
	behind, _ := log.read(t, nil, Empty().Draft(), 0)
	log.write(rnd, []Record{linkNamed("a", 1), linkNamed("b", 2), LinkDeleted{"gone"}})
	whole, _ := log.read(t, nil, Empty().Draft(), 0)
	begin := log.end()
	log.write(rnd, slices.Concat([]Record{SnapshotBegun{}}, whole.Snapshot(), []Record{SnapshotEnded{}}))
	for reader, from := range map[string]*Image{"a new node": Empty(), "a node that was behind": behind} {
		got, _ := log.read(t, nil, from.Rebuild(begin), begin)
		checkLinks(t, reader, got, linkNamed("a", 1), linkNamed("b", 2))
	}
}

func TestSnapshotWithOtherLinksIsRejected(t *testing.T) {
	image, otherPassword := apply(Empty(), []Record{foundedWithLinks, linkNamed("a", 1)}), linkNamed("a", 1)
	otherPassword.Credentials.Password = "other"
	for _, more := range []Record{otherPassword, linkNamed("b", 1), LinkDeleted{"a"}} {
		d := image.Draft()
		for _, r := range slices.Concat([]Record{SnapshotBegun{}}, image.Snapshot(), []Record{more}) {
			must(d.Apply(r))
		}
		if err := d.Apply(SnapshotEnded{}); err == nil {
			t.Errorf("a snapshot that also has %+v: got no error, want one", more)
		}
	}
}

func TestRecordsAreShownWithoutCredentials(t *testing.T) {
	const hidden = "(not shown, as it may hold credentials)"
	link, public := linkNamed("a", 1), linkNamed("a", 1)
	public.Credentials = msg.LinkCredentials{}
	whole := Encode(link)
	for name, c := range map[string]struct {
		record record.Record
		want   string
	}{
		"a link":           {whole, string(Encode(public).Value)},
		"a truncated link": {record.Record{Key: whole.Key, Value: whole.Value[:len(whole.Value)-1]}, hidden},
		"a later version":  {record.Record{Key: whole.Key, Value: []byte(`{"v":2,"data":{"token":"secret"}}`)}, hidden},
		"another record":   {record.Record{Key: []byte("k"), Value: []byte("no JSON")}, "no JSON"},
	} {
		if got := string(WithoutCredentials(c.record)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
