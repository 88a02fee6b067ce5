package serve

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

// mount mounts a file system until the test ends.
func mount(t *testing.T, kind, options, dir string) {
	t.Helper()
	long.Test(t)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", kind, "-o", options, kind, dir).CombinedOutput(); err != nil {
		long.Missing(t, fmt.Errorf("mounting %s needs root: %w: %s", dir, err, out))
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("umount %s: %v: %s", dir, err, out)
		}
	})
}

func TestDirectoryWithoutVolumeIsRecognised(t *testing.T) {
	long.Test(t)
	volume := filepath.Join(t.TempDir(), "volume")
	mount(t, "tmpfs", "size=1m", volume)
	layer := func(name string) string {
		dir := filepath.Join(volume, name)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	container := filepath.Join(volume, "container")
	mount(t, "overlay", "lowerdir="+layer("image")+",upperdir="+layer("written")+",workdir="+layer("work"), container)
	for dir, want := range map[string]string{
		container: "overlay",
		filepath.Join(container, "not", "there yet"): "overlay",
		volume:  "tmpfs",
		"/proc": "",
	} {
		if got := volumeWarning(dir); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("warning about %s: got %q, want %q", dir, got, want)
		}
	}
}
