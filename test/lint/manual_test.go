//go:build e2e

package lint

import (
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
	"github.com/troupe/troupe/test/manual"
)

var (
	inlineCode   = regexp.MustCompile("`[^`]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)`)
)

// markdownPages returns all Markdown files of the repository, by their paths.
func markdownPages(t *testing.T) map[string]manual.Page {
	pages := map[string]manual.Page{}
	err := fs.WalkDir(os.DirFS(manual.Root(t)), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name()[0] == '.' || slices.Contains([]string{"testdata", "data", "node_modules"}, d.Name())):
			return fs.SkipDir
		case path.Ext(name) == ".md":
			pages[name] = manual.Read(t, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// relativeLinks returns the targets of a page's links into the repository, with paths from its root.
func relativeLinks(t *testing.T, page manual.Page) (targets []*url.URL) {
	for _, m := range markdownLink.FindAllStringSubmatch(inlineCode.ReplaceAllString(page.Prose, ""), -1) {
		target, err := url.Parse(m[1])
		switch {
		case err != nil:
			t.Errorf("%s: %v", page.Path, err)
		case target.Scheme == "" && target.Path == "":
			targets = append(targets, &url.URL{Path: page.Path, Fragment: target.Fragment})
		case target.Scheme == "":
			targets = append(targets, &url.URL{Path: path.Join(path.Dir(page.Path), target.Path), Fragment: target.Fragment})
		}
	}
	return targets
}

func TestLinksInMarkdownResolve(t *testing.T) {
	pages, root := markdownPages(t), os.DirFS(manual.Root(t))
	for _, page := range pages {
		for _, target := range relativeLinks(t, page) {
			if _, err := fs.Stat(root, target.Path); err != nil {
				t.Errorf("%s links to %s: %v", page.Path, target, err)
			} else if to, ok := pages[target.Path]; ok && target.Fragment != "" && !slices.Contains(to.Anchors, target.Fragment) {
				t.Errorf("%s links to %s, want one of the anchors %v", page.Path, target, to.Anchors)
			}
		}
	}
}

var pageInSource = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)

func TestPagesThatGoFilesNameExist(t *testing.T) {
	root := os.DirFS(manual.Root(t))
	for _, s := range sources(t) {
		text, err := fs.ReadFile(root, s.path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "docs/") { // much faster than the expression
			continue
		}
		for _, name := range pageInSource.FindAllString(string(text), -1) {
			if _, err := fs.Stat(root, name); err != nil {
				t.Errorf("%s names %s: %v", s.path, name, err)
			}
		}
	}
}

func TestLinksOfEarlierReleasesLeadSomewhere(t *testing.T) {
	for _, link := range releasetest.Read(t, "testdata/links.txt") {
		name, anchor, _ := strings.Cut(link, "#")
		if page := manual.Read(t, name); anchor != "" && !slices.Contains(page.Anchors, anchor) {
			t.Errorf("%s: got the headings %v, want %s among them", name, page.Anchors, anchor)
		}
	}
}

func TestPagesLeaveReleasesToTheReleaseNotes(t *testing.T) {
	const releasesPage = "docs/reference/releases.md"
	release := regexp.MustCompile(`(?i)\s0\.\d+\.0\b[^.]|\s0\.\d+\.0\.\s|level\s+(\d|1[0-2])\b`)
	for _, page := range manual.Pages(t) {
		if found := release.FindString(page.Prose); found != "" && page.Path != releasesPage && page.Path != maturityPage {
			t.Errorf("%s: got %q, want releases and levels only in %s", page.Path, found, releasesPage)
		}
	}
}

func TestIndexListsEveryPageOfTheManual(t *testing.T) {
	index := manual.Read(t, "docs/README.md")
	listed := []string{"README.md", index.Path}
	for _, target := range relativeLinks(t, index) {
		listed = append(listed, target.Path)
	}
	for _, page := range manual.Pages(t) {
		if !slices.Contains(listed, page.Path) {
			t.Errorf("%s does not list %s", index.Path, page.Path)
		}
	}
}

// paraphrases are words that nobody searches for, with the standard terms that replace them.
var paraphrases = []struct{ words, instead string }{
	{`log(s|ged|ging)? in\b(?: (?:to|with|at|as|first)\b|[.,:;])|logins?`, `authenticate, authentication or credentials; "sign in" for a person`},
	{`rights`, "permissions or ACLs"},
	{`refus(e|es|ed|al|als|ing)`, "reject or deny"},
	{`(does|do) not fit|(doesn|don)'t fit`, "is invalid"},
	{`damaged?`, "corrupt or corruption"},
	{`answer(s|ed|ing)?`, "response, respond or return"},
	{`(go|goes|going|went) on`, "continue"},
	{`says? so`, "reports, logs or returns"},
	{`doors?`, "listener or endpoint"},
}

// Generated pages are left out, as they quote the code. Names and quotations, which stand in backticks or quotes, are left out, too.
func TestManualUsesStandardTerms(t *testing.T) {
	quoted := regexp.MustCompile("`[^`]*`|\"[^\"\n]*\"|" + markdownLink.String())
	for _, p := range paraphrases {
		words := regexp.MustCompile(`(?i)\b(?:` + strings.ReplaceAll(p.words, " ", `\s+`) + `)(?:\b|\s|$)`)
		for _, page := range manual.Pages(t) {
			if strings.Contains(page.Text, "<!-- Generated") {
				continue
			}
			for _, found := range words.FindAllString(quoted.ReplaceAllString(page.Prose, "_"), -1) {
				t.Errorf("%s: got %q, want %s", page.Path, strings.TrimSpace(found), p.instead)
			}
		}
	}
}

func TestManualHasTheTermsThatPeopleSearchFor(t *testing.T) {
	var text strings.Builder
	for _, page := range manual.Pages(t) {
		if page.Path != "docs/README.md" { // the index alone explains nothing
			text.WriteString(page.Prose)
		}
	}
	for _, term := range []string{"authentication", "authorization", "failover", "ISR", "replication factor", "rolling upgrade",
		"mutual TLS", "OIDC", "CSRF", "DNS rebinding", "audit log", "readiness probe", "JBOD", "retention", "corruption",
		"disaster recovery"} {
		if !strings.Contains(text.String(), term) {
			t.Errorf("the manual never says %q", term)
		}
	}
}
