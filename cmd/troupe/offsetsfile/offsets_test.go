//troupe:norace

package offsetsfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// offsetsIn reads a file with a text, as TOPIC:PARTITION=OFFSET with blanks between.
func offsetsIn(t *testing.T, text string) (string, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "offsets.csv")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	moves, _, err := Read(name, "billing")
	var all []string
	for _, m := range moves {
		all = append(all, fmt.Sprintf("%s:%d=%d", m.Topic, m.Partition, m.At))
	}
	return strings.Join(all, " "), err
}

func TestOffsetsFilesAreReadAsToolsAndPeopleSaveThem(t *testing.T) {
	const want = "orders:0=12 a-topic-with-a-rather-long-name:3=0"
	for name, text := range map[string]string{
		"plain":                    "orders,0,12\na-topic-with-a-rather-long-name,3,0\n",
		"exported for one group":   "orders,0,12\n\"a-topic-with-a-rather-long-name\",3,0\n\n",
		"exported for many groups": "billing,orders,0,12\nother,orders,0,1\nbilling,\"a-topic-with-a-rather-long-name\",3,0\n\n",
		"a byte-order mark":        "\ufefforders,0,12\na-topic-with-a-rather-long-name,3,0",
		"semicolons and a heading": "Topic;Partition;Offset\r\norders;0;12\r\na-topic-with-a-rather-long-name;3;0\r\n",
		"tabs":                     "orders\t0\t12\na-topic-with-a-rather-long-name\t3\t0\n",
		"lines that end in CR":     "orders,0,12\ra-topic-with-a-rather-long-name,3,0\r",
		"spaces":                   " orders , 0, 12\n\"a-topic-with-a-rather-long-name\", 3, 0 \n",
		"empty rows and columns":   ",,,\norders,0,12,,\n,,,\na-topic-with-a-rather-long-name,3,0,,\n",
		"a title, other columns in another order, Latin-1": "Offsets, May\n\nNote;CURRENT-OFFSET;Partition;Topic;Lag\n" +
			"f\xfcr Ann;12;0;orders;7\n;0;3;a-topic-with-a-rather-long-name\n",
		"decimals":                   "orders,0.0,12.00\na-topic-with-a-rather-long-name,3,0\n",
		"a line for Excel":           "sep=;\norders;0;12\na-topic-with-a-rather-long-name;3;0\n",
		"a group with a comma in it": "\"a,b\";orders;0;5\nbilling;orders;0;12\nbilling;a-topic-with-a-rather-long-name;3;0\n",
	} {
		if got, err := offsetsIn(t, text); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", name, got, err, want)
		}
	}
}

func TestBadOffsetsFilesAreRefusedByLineAndValue(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"a number as spreadsheets shorten it", "orders,0,12\norders,1,1.2E+06\n",
			`line 2: "1.2E+06" is not an offset in partition 1 of topic orders`},
		{"a point that may separate thousands", "orders,0,12.000\n", `"12.000" is not an offset`},
		{"no partition", "orders,x,12\n", `line 1: "x" is not a partition of topic orders`},
		{"a negative offset", "orders,0,-1\n", `"-1" is not an offset`},
		{"too few fields", "\norders,0\n", `line 2: "orders,0" has 2 fields; want TOPIC,PARTITION,OFFSET`},
		{"no topic", ",0,1\n", "line 1: the topic is missing"},
		{"a partition twice", "orders,0,1\norders,0,2\n", "line 2: orders:0 occurs twice"},
		{"only other groups", "b,orders,0,1\na,orders,0,1\nb,orders,1,1\n", "has no offsets of group billing, only of a, b"},
		{"a note in some rows", "orders,0,1\norders,1,5,check\n", "line 2: \"check\" is not an offset"},
		{"a group in its first row only", "billing,orders,0,1\n,orders,1,5\n", "line 2: the group is missing"},
		{"two columns of offsets", "topic,partition,current-offset,new-offset\norders,0,1,2\n", "line 1: invalid heading"},
		{"a separator in a number", "topic,partition,offset\norders,0,1,234\n", "line 2 has 4 fields, and the heading 3"},
		{"offsets above the heading", "orders,0,1\ntopic,partition,offset\norders,1,1\n", "line 1 has an offset before the heading"},
		{"nothing", "\n", "has no offsets; want"},
		{"Latin-1", "orders,0,1\nZ\xfcrich,0,1\n", "line 2 is not UTF-8"},
		{"a quote left open", "\"orders,0,1\n", "parse error on line"},
	} {
		if got, err := offsetsIn(t, c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: read as %q, error %v; want one that says %q", c.name, got, err, c.want)
		}
	}
}
