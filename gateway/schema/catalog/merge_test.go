package catalog

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func version(subject string, number, id int, text string, references ...schema.Reference) *Version {
	return &Version{Subject: subject, Version: number, ID: id, Schema: text, References: references}
}

var money = schema.Reference{Name: "Money", Subject: "money", Version: 1}

func TestIDsConflictAlsoThroughTheirReferences(t *testing.T) {
	from := Of([]*Version{version("money", 1, 1, "cents"), version("pay", 1, 2, "pay", money), version("a", 1, 3, `{"a": 1}`),
		version("b", 1, 4, "b")})
	here := Of([]*Version{version("money", 1, 1, "euros"), version("pay", 1, 2, "pay", money), version("z", 7, 3, `{"a":1}`)})
	if got, want := fmt.Sprint(here.Compare(from, from.All())), "[4] [1 2]"; got != want {
		t.Errorf("missing and conflicting: got %s, want %s", got, want)
	}
}

func TestMergedVersionsKeepTheirMeaningAndChangeNoSubject(t *testing.T) {
	from := Of([]*Version{version("money", 1, 1, "cents"), version("pay", 1, 2, "pay", money), version("pay", 2, 3, "later"),
		version("unused", 1, 4, "unused")})
	own, named := []*Version{version("money", 1, 1, "euros")}, from.ByID(DefaultContext, 2)
	here := Of(own)
	for _, r := range Of(own).Merge(from, named, true) {
		if err := here.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	got := ""
	for _, v := range here.All() {
		got += fmt.Sprintln(v.Subject, v.Version, v.ID, v.Schema, v.References, v.Deleted)
	}
	const want = "money 1 1 euros [] false\nmoney 2 5 cents [] true\npay 1 2 pay [{Money money 2}] false\npay 2 3 later [] false\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if found := here.ByGUID(named[0].GUID); len(found) != 1 {
		t.Errorf("by the original's GUID: got %d versions, want 1", len(found))
	}
	if again := here.Merge(from, named, true); len(again) > 0 {
		t.Errorf("merging again: got %d records, want none", len(again))
	}
}

func TestMergeEndsInACycleOfReferences(t *testing.T) {
	from, here := Of([]*Version{version("money", 1, 1, "itself", money)}), New()
	for _, want := range []int{1, 0} {
		if got := len(here.Merge(from, from.All(), false)); got != want {
			t.Errorf("got %d records, want %d", got, want)
		}
	}
}
