//troupe:norace

package input

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
)

// silence stands for a terminal at which nothing more is typed.
type silence struct{ *testing.T }

func (s silence) Read([]byte) (int, error) {
	s.Error("got a read beyond the first line, which would wait")
	return 0, io.EOF
}

func TestLineWithoutAMarkPassesUnchangedAndAtOnce(t *testing.T) {
	for _, want := range []string{"\n", "y\n", "\xff\n", "\xef\xbb\n", "\xfc\x00\xff\xfe\n", "\ufffd\n"} {
		text := DecodeText(io.MultiReader(strings.NewReader(want), silence{t}))
		got, err := bufio.NewReader(text).ReadString('\n')
		if got != want || err != nil || text.Check([]byte(got)) != nil {
			t.Errorf("got %q, %v and %v, want %q", got, err, text.Check([]byte(got)), want)
		}
	}
}

func TestInvalidTextIsAnErrorAndNeverReplaced(t *testing.T) {
	for saved, want := range map[string]string{
		"\ufeffü\ufffd\r\n":                `"ü�\n" <nil>`,
		"\xff\xfe\xfc\x00\r\x00\n\x00":     `"ü\n" <nil>`,
		"\xfe\xff\x00\xfc\xd8\x3d\xde\x00": `"ü😀" <nil>`,
		"\ufeffa\n\xfc":                    "line 2 is not UTF-8",
		"\xff\xfea\x00\n\x00\x3d\xd8b\x00": "line 2: it is not valid UTF-16",
		"\xff\xfea\x00b":                   "line 1: it is not valid UTF-16",
		"\xff\xfe\x00\x00a\x00\x00\x00":    "line 1: it is not valid UTF-16, and its byte-order mark may be that of UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a":    "line 1: it is not valid UTF-16, and its byte-order mark may be that of UTF-32",
		"a\x00=\x001\x00":                  "line 1 has zero bytes",
	} {
		text, err := ReadText("file", strings.NewReader(saved))
		if got := fmt.Sprintf("%q %v", text, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", saved, got, want)
		}
	}
}

func TestEachPromptTakesOneLineOfAPipe(t *testing.T) {
	pipe := bufio.NewReader(strings.NewReader("\ufefforders\r\ny\n2"))
	for _, want := range []string{"orders", "y", "2", ""} {
		if got := ReadAnswer(pipe); got != want {
			t.Errorf("got the answer %q, want %q", got, want)
		}
	}
}
