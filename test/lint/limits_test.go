//go:build e2e

package lint

import (
	"flag"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/releasetest"
)

var rewriteLimits = flag.Bool("limits.rewrite", false, "write the values of the code into docs/reference/limits.md")

const (
	limitsPage     = "../../docs/reference/limits.md"
	internalLimits = "testdata/internal-limits.txt"
)

// clientFolders hold the code that clients' requests pass through.
var clientFolders = []string{"gateway", "coordinator", "wal/record", "actors/network/bus", "actors/msg", "actors/configs"}

// limitRow matches a row of the manual's table: what is limited, the number with its unit, the rest of the row, and the constant.
var limitRow = regexp.MustCompile("(?m)^(\\|[^|]+\\| )([0-9,]+(?: (?:bytes|KiB|MiB|GiB|ms|s|min|h)\\b)?)(.*\\| `([a-z0-9/]+\\.\\w+)` \\|)$")

func TestTheManualStatesEveryLimitAsTheCodeHasIt(t *testing.T) {
	page, err := os.ReadFile(limitsPage)
	if err != nil {
		t.Fatal(err)
	}
	constants := clientConstants(t, string(page))
	unlisted := maps.Clone(constants)
	rewritten := limitRow.ReplaceAllStringFunc(string(page), func(row string) string {
		cells := limitRow.FindStringSubmatch(row)
		stated, name := cells[2], cells[4]
		if constants[name] == nil {
			t.Errorf("docs/reference/limits.md names %s, which is no constant", name)
			return row
		}
		delete(unlisted, name)
		want := formatLimit(constants[name], stated)
		if stated != want && !*rewriteLimits {
			t.Errorf("docs/reference/limits.md: got %s for %s, want %s: run this test with -limits.rewrite", stated, name, want)
		}
		return cells[1] + want + cells[3]
	})
	if *rewriteLimits {
		if err := os.WriteFile(limitsPage, []byte(rewritten), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range releasetest.Read(t, internalLimits) {
		if unlisted[name] == nil {
			t.Errorf("%s lists %s, which is in docs/reference/limits.md or no constant", internalLimits, name)
		}
		delete(unlisted, name)
	}
	for _, name := range slices.Sorted(maps.Keys(unlisted)) {
		if folder, _, _ := strings.Cut(name, "."); servesClients(folder) && limitName.MatchString(name) {
			t.Errorf("%s: add it to docs/reference/limits.md or, if no request fails or is cut short by it, to test/lint/%s",
				name, internalLimits)
		}
	}
}

var limitName = regexp.MustCompile(`\.[mM]ax[A-Z]`)

func servesClients(pkg string) bool {
	return !below(pkg, "gateway/client") && slices.ContainsFunc(clientFolders, func(folder string) bool { return below(pkg, folder) })
}

// clientConstants returns the integer constants of clientFolders and of the packages that the page names, by FOLDER.NAME.
func clientConstants(t *testing.T, page string) map[string]*types.Const {
	var paths []string
	for _, s := range sources(t) {
		wanted := servesClients(s.pkg) || strings.Contains(page, "| `"+s.pkg+".")
		if wanted && !s.isTest && !slices.Contains(paths, module+s.pkg) {
			paths = append(paths, module+s.pkg)
		}
	}
	all := map[string]*types.Const{}
	for _, p := range releasetest.LoadDeclarations(t, paths...) {
		for _, name := range p.Types.Scope().Names() {
			if c, ok := p.Types.Scope().Lookup(name).(*types.Const); ok && constant.ToInt(c.Val()).Kind() == constant.Int {
				all[strings.TrimPrefix(p.Types.Path(), module)+"."+name] = c
			}
		}
	}
	return all
}

type unit struct {
	name string
	size int64
}

var (
	sizeUnits = []unit{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"bytes", 1}}
	timeUnits = []unit{{"h", int64(time.Hour)}, {"min", int64(time.Minute)}, {"s", int64(time.Second)}, {"ms", int64(time.Millisecond)}}
)

// formatLimit formats a constant as a size, a duration or a count, whichever the stated value is.
func formatLimit(c *types.Const, stated string) string {
	n, _ := constant.Int64Val(constant.ToInt(c.Val()))
	_, statedUnit, _ := strings.Cut(stated, " ")
	isStated := func(u unit) bool { return u.name == statedUnit }
	var units []unit
	switch {
	case slices.ContainsFunc(sizeUnits, isStated):
		units = sizeUnits
	case slices.ContainsFunc(timeUnits, isStated):
		if units = timeUnits; c.Type().String() != "time.Duration" {
			n *= int64(time.Millisecond)
		}
	}
	for _, u := range units {
		if n%u.size == 0 {
			return withCommas(n/u.size) + " " + u.name
		}
	}
	return withCommas(n)
}

func withCommas(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
