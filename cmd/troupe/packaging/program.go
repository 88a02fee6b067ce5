package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe/troupe/cmd/troupe/version"
)

// program is the binary for one platform, with what its build information says.
type program struct {
	pkg      string
	os, arch string
	binary   []byte
	version  string    // without a leading v, such as 1.2.0
	time     time.Time // of the commit
	info     *buildinfo.BuildInfo
}

// compile builds a static binary without symbol tables. Stack traces and profiles don't need these.
func compile(pkg, platform, goFlags string) (program, error) {
	goos, goarch, ok := strings.Cut(platform, "/")
	if !ok {
		return program{}, fmt.Errorf("platform %q is not OS/ARCH", platform)
	}
	dir, err := os.MkdirTemp("", "packaging")
	if err != nil {
		return program{}, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "troupe")
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=auto", "-ldflags=-s -w", "-o", file, pkg)
	// GOFLAGS and the levels of instructions that a machine prefers would change the binary.
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+goarch, "GOFLAGS="+goFlags, "GOAMD64=v1", "GOARM64=v8.0")
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return program{}, err
	}
	p := program{pkg: pkg, os: goos, arch: goarch, time: time.Unix(0, 0)}
	if p.info, err = buildinfo.ReadFile(file); err != nil {
		return program{}, err
	}
	p.version = strings.TrimPrefix(version.Of(p.info.Main.Version), "v")
	for _, s := range p.info.Settings {
		if s.Key == "vcs.time" {
			if p.time, err = time.Parse(time.RFC3339, s.Value); err != nil {
				return program{}, err
			}
		}
	}
	p.binary, err = os.ReadFile(file)
	return p, err
}
