package kafka

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
)

var writeRights = flag.Bool("kafka.rights", false, "write the table of rights into doc.go")

// rightsInWords returns the table of rights as doc.go has it, one line for each API, by its key.
func rightsInWords() string {
	keys := map[string]int16{}
	for key := range kmsg.MaxKey + 1 {
		keys[kmsg.NameForKey(int16(key))] = int16(key)
	}
	var names []string
	for name := range needs {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(keys[a], keys[b]) })
	var text strings.Builder
	for _, name := range names {
		line := inWords(needs[name].rules)
		if note := needs[name].note; line != "" && note != "" {
			line += " (" + note + ")"
		} else {
			line += note
		}
		if v := needs[name].byID; v > 0 {
			line += fmt.Sprintf("; ids from v%d", v)
		}
		fmt.Fprintf(&text, "//\t%-3d %-30s %s\n", keys[name], name, line)
	}
	return text.String()
}

// inWords lists rights, such as "Write on topic, Read on group and topic".
func inWords(rules []*rights.Rule) string {
	text := ""
	for i, r := range rules {
		name := auth.ResourceName(r.Resource())
		switch {
		case i == 0:
			text = auth.OperationName(r.Operation()) + " on " + name
		case r.Operation() == rules[i-1].Operation():
			text += " and " + name
		default:
			text += ", " + auth.OperationName(r.Operation()) + " on " + name
		}
	}
	return text
}

func TestDocumentationListsTheRightsOfEveryAPI(t *testing.T) {
	file, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	text := string(file)
	begin, end := strings.Index(text, "//\t0   Produce"), strings.LastIndex(text, "//\t")
	if begin < 0 {
		t.Fatal("doc.go has no table of rights")
	}
	end += strings.Index(text[end:], "\n") + 1
	want := rightsInWords()
	if text[begin:end] == want {
		return
	}
	if !*writeRights {
		t.Errorf("the table of rights in doc.go is not that of rights_table.go; write it with: "+
			"go test ./gateway/kafka -run %s -kafka.rights\nwant\n%s", t.Name(), want)
		return
	}
	if err := os.WriteFile("doc.go", []byte(text[:begin]+want+text[end:]), 0o644); err != nil {
		t.Fatal(err)
	}
}
