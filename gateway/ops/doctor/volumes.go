package doctor

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// anonymousVolume matches the source of a mount that Docker or Podman has named itself.
var anonymousVolume = lazyregexp.New(`/[0-9a-f]{64}/_data$`)

// OnAnonymousVolume reports whether a directory is, or would be created, on an anonymous volume. A container gets one where its image
// declares a volume, and nothing is mounted.
func OnAnonymousVolume(dir string) bool {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return false
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // outside of Linux there is no container
	return anonymousVolume.MatchString(mountSource(string(mounts), dir))
}

// mountSource returns which directory of its file system the mount has that contains dir.
func mountSource(mountinfo, dir string) (source string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	longest := 0
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		at := strings.TrimSuffix(unescape.Replace(fields[4]), "/") + "/"
		if strings.HasPrefix(dir+"/", at) && len(at) >= longest { // a later mount covers an earlier one
			source, longest = fields[3], len(at)
		}
	}
	return source
}
