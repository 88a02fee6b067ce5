//go:build e2e

package files

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

var all = flag.Bool("files.all", false, "test every cell, on one node and on three")

// kind is a row of the table.
type kind struct {
	name string
	// path matches the files of this kind, with the topic's name for a log's directory. The last one is spoiled, or the first if oldest
	// is set. The node's data directories are a and b.
	path   string
	oldest bool
	killed bool // the node was killed, and not stopped
	// hasRecords is set if a single node loses the records in the file.
	hasRecords bool
	// isOnly is set if the oldest file of the kind is removed, so that a single node must report the loss of the other one.
	isOnly bool
}

var kinds = []kind{
	{name: "lock", path: `./LOCK`},
	{name: "ballast", path: `./ballast`},
	{name: "boot", path: `./boot`, killed: true},
	{name: "clean", path: `./clean`, oldest: true},
	{name: "format", path: `./format`, oldest: true},
	{name: "format-killed", path: `a/format`, killed: true},
	{name: "journal", path: `a/journal`},
	{name: "journal-killed", path: `a/journal`, killed: true},
	{name: "journal-second", path: `b/journal`},
	{name: "commitlog", path: `./commitlog`, oldest: true, killed: true},
	{name: "identity", path: `a/node\.json`},
	{name: "identity-second", path: `b/node\.json`},
	{name: "identity-copy", path: `./node\.json\.copy`},
	{name: "peers", path: `a/peers\.json`},
	{name: "placement", path: `a/placement`},
	{name: "manifest", path: `events/manifest`},
	{name: "manifest-compacted", path: `table/manifest`},
	{name: "manifest-empty", path: `expired/manifest`},
	{name: "segment", path: `events/\d+`, oldest: true, hasRecords: true},
	{name: "segment-tail", path: `events/\d+`, hasRecords: true},
	{name: "segment-compacted", path: `table/\d+-\w+`, hasRecords: true},
	{name: "segment-metadata", path: `metadata/\d+`, hasRecords: true},
	{name: "index", path: `events/\d+\.index`, oldest: true},
	{name: "index-tail", path: `events/\d+\.index`},
	{name: "index-compacted", path: `table/\d+-\w+\.index`},
	{name: "aborted", path: `events/\d+\.aborted`},
	{name: "aborted-mark", path: `events/\d+\.txn`},
	{name: "state", path: `events/\d+\.state`},
	{name: "state-only", path: `table/\d+\.state`, isOnly: true},
	{name: "scrubber", path: `./scrubber\.json`, oldest: true},
	{name: "known-corruption", path: `events/corrupt`},
	{name: "state-mark", path: `events/\d+\.saved`},
}

func (k kind) pattern() *regexp.Regexp { return regexp.MustCompile("^" + k.path + "$") }

var faults = []string{"flipped", "truncated", "missing", "older"}

// onThreeNodes are the cells that run there without -files.all.
var onThreeNodes = []string{"journal/flipped", "manifest-compacted/flipped", "state-only/missing"}

func TestOneNodeServesEverythingOrGivesAdviceThatWorks(t *testing.T) {
	appended := regexp.MustCompile("^(journal|commitlog|placement|segment)")
	runTable(t, 1, func(cell string) bool { // other files fail the same check whether they are flipped or truncated
		return *all || !strings.HasSuffix(cell, "/truncated") || appended.MatchString(cell)
	})
}

func TestThreeNodesLoseNothing(t *testing.T) {
	runTable(t, 3, func(cell string) bool { return *all || slices.Contains(onThreeNodes, cell) })
}

func runTable(t *testing.T, nodes int, selected func(cell string) bool) {
	long.Test(t)
	t.Parallel()
	c := newCluster(t, nodes)
	h := writeHistory(t, c)
	h.checkRows(t)
	for _, k := range kinds {
		for _, fault := range faults {
			if cell := k.name + "/" + fault; selected(cell) && (k.name != "peers" || nodes > 1) {
				t.Run(cell, func(t *testing.T) { runCell(t, c, h, k, fault) })
			}
		}
	}
}

// checkRows fails for a file of a kind that the table lacks.
func (h *history) checkRows(t *testing.T) {
	for _, img := range []*image{h.stopped, h.killed} {
		for path := range img.files {
			names := []string{h.nameOf(path)}
			if strings.Contains(path, "/partitions/") {
				names = []string{"events/" + filepath.Base(path), "table/" + filepath.Base(path)}
			}
			if !slices.ContainsFunc(kinds, func(k kind) bool { return slices.ContainsFunc(names, k.pattern().MatchString) }) {
				t.Errorf("got the file %s, want a row in kinds for it", path)
			}
		}
	}
}

func runCell(t *testing.T, c *cluster, h *history, k kind, fault string) {
	img := h.stopped
	if k.killed {
		img = h.killed
	}
	path := h.find(img, k)
	if path == "" {
		t.Fatalf("got no file, want one that matches %s", k.path)
	}
	text := slices.Clone(img.files[path])
	switch {
	case fault == "older":
		text = h.olderCopy(img, path)
	case fault == "truncated":
		text = text[:len(text)/2]
	case len(text) == 0:
	case k.name == "peers", k.name == "commitlog", k.name == "placement": // not in an address, in free space, or in the last line
		text[0] ^= 1
	default:
		text[len(text)/2] ^= 1
	}
	if fault != "missing" && slices.Equal(text, img.files[path]) {
		t.Skip("the file is empty, or never changes")
	}
	c.restore(t, img)
	must(t, os.Remove(filepath.Join(c.root, path)))
	if fault != "missing" {
		must(t, os.WriteFile(filepath.Join(c.root, path), text, 0o600))
	}
	if k.isOnly {
		must(t, os.Remove(filepath.Join(c.root, h.find(img, kind{path: k.path, oldest: true}))))
	}
	o := &operator{t: t, c: c, history: h, image: img, kind: k, fault: fault}
	o.recover()
	if k.isOnly && len(c.nodes) == 1 && o.followed == "" {
		t.Error("got no error, want one about the lost state")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
