package dropin

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// The images' default data directories. Apache's exist only if a volume is mounted there.
const (
	confluentData = "/var/lib/kafka/data"
	bitnamiData   = "/bitnami/kafka/data"
)

var apacheData = []string{"/tmp/kafka-logs", "/tmp/kraft-combined-logs"}

// bitnamiVolume matches the mounts that hold bitnamiData, and bitnamiMount also those of configs and certificates.
var (
	bitnamiVolume = lazyregexp.New(` /bitnami(/kafka(/data)?)? `)
	bitnamiMount  = lazyregexp.New(` /bitnami[ /]`)
)

// takeDirectories chooses the data directories. It rejects Kafka's data wherever an image would have used it: a node that started
// beside it would look as if it had lost all topics.
func (t *translation) takeDirectories() error {
	dirs := input.Split(cmp.Or(t.Env["TROUPE_DATA"], t.take("log.dirs"), t.take("log.dir")), ",")
	used := slices.Concat(dirs, input.Split(t.properties["metadata.log.dir"], ","))
	if len(dirs) == 0 {
		for _, dir := range append([]string{confluentData, bitnamiData}, apacheData...) {
			used = append(used, filepath.Join(t.Root, dir))
		}
		dirs = []string{cmp.Or(t.find(apacheData...), filepath.Join(t.Root, confluentData))}
		if t.hasMount(bitnamiVolume) {
			dirs = []string{filepath.Join(t.Root, bitnamiData)}
		}
	}
	for _, dir := range used {
		if _, err := os.Stat(filepath.Join(dir, "meta.properties")); err == nil {
			return fmt.Errorf("%s has Kafka's data (meta.properties), which Troupe neither reads nor changes: mount a new volume there, "+
				"and copy the topics that you need with `troupe import`. Compose reuses the previous image's anonymous volume: "+
				"`docker compose up --renew-anon-volumes --no-deps SERVICE` gives it up for an empty one. For a named volume or a "+
				"directory, write a new name into the file", dir)
		}
	}
	t.set("data", dirs...)
	return nil
}

// ExplainVolume adds the remedy to an error that says that a data directory is not writable. It returns other errors unchanged.
func (p *Plan) ExplainVolume(err error) error {
	dir := datadir.Unwritable(err, p.Settings["data"]...)
	if dir == "" {
		return err
	}
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w. Mount a volume at %s, without :ro", err, dir)
	}
	word := shellword.Quote(dir)
	script := fmt.Sprintf("mkdir -p %s && chown -R %d %s", word, os.Getuid(), word)
	return fmt.Errorf("%w. %s must be on a volume that user %d can write: mount one if there is none, and run `docker compose "+
		"run --rm --no-deps --user root --entrypoint sh SERVICE -c %s`. In Kubernetes, set the pod's securityContext.fsGroup",
		err, dir, os.Getuid(), shellword.Quote(script))
}

// hasMount reports whether the table of mounts matches a pattern.
func (t *translation) hasMount(pattern lazyregexp.Regexp) bool {
	mounts, _ := os.ReadFile(filepath.Join(t.Root, "/proc/self/mounts")) // outside of Linux there is no container
	return pattern.Match(mounts)
}
