//go:build e2e

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/test/long"
)

// built makes a release of this command itself, which is small, and returns its directory.
func built(t *testing.T, signKey string) (dir, archive string) {
	t.Helper()
	dir = t.TempDir()
	o := options{program: ".", platforms: []string{runtime.GOOS + "/" + runtime.GOARCH}, out: dir, signKey: signKey, unclean: true,
		goFlags: os.Getenv("GOFLAGS")}
	if err := release(o); err != nil {
		t.Fatal(err)
	}
	found, err := filepath.Glob(filepath.Join(dir, "*.tar.gz"))
	if err != nil || len(found) != 1 {
		t.Fatalf("got archives %v, %v; want one", found, err)
	}
	return dir, found[0]
}

// run runs a command in a directory and returns its output.
func run(t *testing.T, dir, input, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func TestReleaseCanBeBuiltAgainAndChecked(t *testing.T) {
	long.NeedCommands(t, "ssh-keygen", "sha256sum", "tar")
	keys := t.TempDir()
	run(t, keys, "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
	public, err := os.ReadFile(filepath.Join(keys, "key.pub"))
	if err != nil {
		t.Fatal(err)
	}
	signers := filepath.Join(keys, "signers")
	if err := os.WriteFile(signers, append([]byte("release "), public...), 0o644); err != nil {
		t.Fatal(err)
	}
	dir, archive := built(t, filepath.Join(keys, "key"))
	if want := "troupe-" + version.Of("")[1:]; !strings.HasPrefix(filepath.Base(archive), strings.TrimSuffix(want, "-dev")) {
		t.Errorf("got the archive %s, want one of %s", archive, want)
	}
	_, again := built(t, "")
	one, err := os.ReadFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	two, err := os.ReadFile(again)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(one, two) {
		t.Error("building twice gave different archives; want the same bytes")
	}
	run(t, dir, "", "sha256sum", "-c", "--strict", "SHA256SUMS")
	sums, err := os.ReadFile(filepath.Join(dir, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	run(t, dir, string(sums), "ssh-keygen", "-Y", "verify", "-f", signers, "-I", "release", "-n", "file", "-s", "SHA256SUMS.sig")
	checkContents(t, dir, archive)
}

// checkContents unpacks an archive, runs its program and reads the list of its parts.
func checkContents(t *testing.T, dir, archive string) {
	t.Helper()
	run(t, dir, "", "tar", "-xzf", archive)
	unpacked := strings.TrimSuffix(archive, ".tar.gz")
	if got := run(t, unpacked, "", "./troupe", "-h"); !strings.Contains(got, "-sign-key") {
		t.Errorf("the program in the archive printed %q, want its flags", got)
	}
	text, err := os.ReadFile(filepath.Join(unpacked, "parts.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	var list struct{ Components []component }
	if err := json.Unmarshal(text, &list); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, c := range list.Components {
		got[c.Name] = c.Licences[0]["expression"]
	}
	for _, name := range []string{"stdlib", "github.com/google/licensecheck"} {
		if got[name] != "BSD-3-Clause" {
			t.Errorf("%s has licence %q in the list of parts, want BSD-3-Clause", name, got[name])
		}
	}
	licences, err := os.ReadFile(filepath.Join(unpacked, "LICENSES.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(licences, []byte("The Go Authors. All rights reserved.")) {
		t.Error("LICENSES.txt lacks the licence of Go")
	}
}

func TestModuleWithoutLicenceIsRefused(t *testing.T) {
	if _, err := readPart("example.com/closed", "v1.0.0", t.TempDir()); err == nil {
		t.Error("a module without a licence was accepted; want an error")
	}
}

func TestOnlyCommittedSourcesAreReleased(t *testing.T) {
	accepted := map[string]bool{"v1.2.0": true, "v0.0.0-20260102120000-0123456789ab": true, "v1.2.0+dirty": false, "(devel)": false}
	for version, ok := range accepted {
		if err := checkVersion(version); (err == nil) != ok {
			t.Errorf("checkVersion(%s) returned %v; want it accepted: %v", version, err, ok)
		}
	}
}
