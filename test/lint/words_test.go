//go:build e2e

package lint

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// replaced are private words that the field's own terms have replaced. Comments are checked only where comment is set.
var replaced = []struct {
	word    *regexp.Regexp
	instead string
	comment bool
}{
	{regexp.MustCompile(`(?i)door`), "listener, endpoint, API or connection", true},
	{regexp.MustCompile(`(?i)unpush`), "fail or drop", false},
	{regexp.MustCompile(`^[mM]ost[A-Z]`), "maxX", false},
	{regexp.MustCompile(`(?i)\bwhoever\b`), "the client, the caller or the sender", true},
	{regexp.MustCompile(`(?i)\bflights\b`), "proposals or requests in flight", true},
	{regexp.MustCompile(`(?i)fabric`), "messenger", true},
	{regexp.MustCompile(`^told|Told|(?i:asleep|stoodaside)`), "notified, reported, tickless or quarantined", false},
}

// keptWords occur in comments because users type them.
var keptWords = strings.NewReplacer("doors=", "")

func TestNamesAndCommentsUseCommonWords(t *testing.T) {
	for _, s := range sources(t) {
		if s.pkg == "test/lint" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok {
				checkWords(t, s, id, id.Name, false)
			}
			return true
		})
		for _, group := range s.file.Comments {
			for _, c := range group.List {
				checkWords(t, s, c, keptWords.Replace(c.Text), true)
			}
		}
	}
}

// checkWords reports the replaced words in the text of an identifier or a comment.
func checkWords(t *testing.T, s source, n ast.Node, text string, isComment bool) {
	for _, r := range replaced {
		if found := r.word.FindString(text); found != "" && (r.comment || !isComment) {
			t.Errorf("%s: %q contains %q: say %s", s.at(n), strings.TrimSpace(text), found, r.instead)
		}
	}
}
