//go:build e2e

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestImageRunsTheProgramWithoutRootOrShell(t *testing.T) {
	long.NeedCommands(t, "tar")
	p, err := compile(".", "linux/"+runtime.GOARCH, os.Getenv("GOFLAGS"))
	if err != nil {
		t.Fatal(err)
	}
	p.version = "1.2.0+more"
	dir := t.TempDir()
	name, err := writeImage(dir, p)
	if err != nil {
		t.Fatal(err)
	}
	run(t, dir, "", "tar", "-xf", name)
	blob := func(digest string) string { return filepath.Join(dir, "blobs", strings.ReplaceAll(digest, ":", "/")) }
	var index struct {
		Manifests []struct {
			Digest      string
			Annotations map[string]string
		}
	}
	readJSON(t, filepath.Join(dir, "index.json"), &index)
	if got, want := index.Manifests[0].Annotations["io.containerd.image.name"], "docker.io/library/troupe:1.2.0-more"; got != want {
		t.Errorf("containerd names the image %q, want %q", got, want)
	}
	var manifest struct {
		Config struct{ Digest string }
		Layers []struct{ Digest string }
	}
	readJSON(t, blob(index.Manifests[0].Digest), &manifest)
	var config struct{ Config struct{ User string } }
	readJSON(t, blob(manifest.Config.Digest), &config)
	if got, want := config.Config.User, "10001:10001"; got != want {
		t.Errorf("the image runs as user %q, want %q", got, want)
	}
	got := run(t, dir, "", "tar", "-tzf", blob(manifest.Layers[0].Digest))
	want := "licenses.txt\ntmp/\nusr/\nusr/bin/\nusr/bin/troupe\nvar/\nvar/lib/\nvar/lib/troupe/\n"
	if got != want {
		t.Errorf("the image has the files\n%swant\n%s", got, want)
	}
}

func readJSON(t *testing.T, path string, value any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, value)
	}
	if err != nil {
		t.Fatal(err)
	}
}
