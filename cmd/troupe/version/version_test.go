package version

import (
	"os"
	"strings"
	"testing"
)

func TestEveryKindOfBuildHasANumber(t *testing.T) {
	const commit = "20260102120000-0123456789ab"
	for _, c := range []struct{ sources, module, want string }{
		{"v0.4.0-dev", "", "v0.4.0-dev"},
		{"v0.4.0-dev", "(devel)", "v0.4.0-dev"},
		{"v0.4.0-dev", "v0.0.0-" + commit, "v0.4.0-dev." + commit},
		{"v0.4.0-dev", "v0.3.1-0." + commit + "+dirty", "v0.4.0-dev." + commit + "+dirty"},
		{"v0.4.0-dev", "v0.4.0-rc1", "v0.4.0-rc1"},
		{"v0.4.0", "(devel)", "v0.4.0"},
		{"v0.4.0", "v0.0.0-" + commit, "v0.4.0"},
		{"v0.4.0", "v0.0.0-" + commit + "+dirty", "v0.4.0+dirty"},
	} {
		if got := derive(c.sources, c.module); got != c.want {
			t.Errorf("sources of %s, built as %q: got %s, want %s", c.sources, c.module, got, c.want)
		}
	}
}

func TestManualListsTheCurrentVersion(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/releases.md")
	if err != nil {
		t.Fatal(err)
	}
	number, _, _ := strings.Cut(strings.TrimPrefix(current, "v"), "-")
	if !strings.Contains(string(page), "\n| "+number+" |") {
		t.Errorf("got no row for %s in docs/reference/releases.md, want one in its table of releases", number)
	}
}
