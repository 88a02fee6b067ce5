// Package version numbers a build, for the binary itself and for its packages, image and chart.
package version

import (
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// current is the version of these sources. It ends with -dev, except in the commit that is released.
const current = "v0.10.0-dev"

// untagged matches the end of Go's pseudo-versions: the time and hash of a commit, and whether the sources differ from it.
var untagged = lazyregexp.New(`[-.](\d{14}-[0-9a-f]{12})(\+dirty)?$`)

// Of returns the version of a build from the one that Go has recorded for its main module. A tag takes precedence. Between releases the
// commit is appended, so that later builds sort after earlier ones.
func Of(module string) string { return derive(current, module) }

func derive(sources, module string) string {
	if !strings.HasPrefix(module, "v") {
		return sources
	}
	match := untagged.FindStringSubmatch(module)
	if match == nil {
		return module
	}
	commit, dirty := match[1], match[2]
	if strings.HasSuffix(sources, "-dev") {
		return sources + "." + commit + dirty
	}
	return sources + dirty
}
