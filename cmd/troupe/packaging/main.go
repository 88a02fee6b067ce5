// Command packaging builds the files that people install Troupe from, with their checksums. Equal sources and the same
// Go release give the same bytes, on every machine and in every directory.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
)

// options say what is built, and where it goes.
type options struct {
	program   string // the package of the program
	platforms []string
	out       string // the directory for the results
	signKey   string // an SSH key to sign the checksums with; "" for none
	unclean   bool   // accepts sources that are in no commit
	goFlags   string // "" for a release; tests pass their GOFLAGS, to reuse compiled packages
}

func main() {
	o := options{program: "./cmd/troupe"}
	platforms := flag.String("platforms", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64", "platforms to build for, `OS/ARCH,…`")
	flag.StringVar(&o.out, "out", "dist", "`directory` for the results; files with the same names are replaced")
	flag.StringVar(&o.signKey, "sign-key", "", "SSH key `FILE` that signs the checksums, as with ssh-keygen -Y sign")
	flag.BoolVar(&o.unclean, "unclean", false, "also build sources with changes that are not committed")
	flag.Parse()
	o.platforms = strings.Split(*platforms, ",")
	if err := release(o); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

// release builds all files, then their checksums.
func release(o options) error {
	if err := input.CheckPath(o.out); err != nil {
		return fmt.Errorf("invalid -out: %w", err)
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	var names []string
	var p program
	for _, platform := range o.platforms {
		var err error
		if p, err = compile(o.program, platform, o.goFlags); err != nil {
			return fmt.Errorf("building %s for %s: %w", o.program, platform, err)
		}
		if err := checkVersion(p.info.Main.Version); err != nil && !o.unclean {
			return err
		}
		for _, write := range formsFor(p.os) {
			name, err := write(o.out, p)
			if err != nil {
				return fmt.Errorf("packing %s for %s: %w", o.program, platform, err)
			}
			fmt.Println(name)
			names = append(names, name)
		}
	}
	name, err := writeChart(o.out, p.version, p.time)
	if err != nil {
		return fmt.Errorf("packing the Helm chart: %w", err)
	}
	fmt.Println(name)
	return writeChecksums(o.out, append(names, name), o.signKey)
}

// formsFor returns what writes each form in which the program is installed on an operating system.
func formsFor(system string) []func(out string, p program) (name string, err error) {
	if system == "linux" {
		return []func(string, program) (string, error){writeArchive, writeDebian, writeImage}
	}
	return []func(string, program) (string, error){writeArchive}
}

// checkVersion rejects versions of the main module that nobody could build again.
func checkVersion(version string) error {
	if !strings.HasPrefix(version, "v") {
		return errors.New("the commit is unknown: build in a clone of the repository, not in a copy or a git worktree")
	}
	if strings.HasSuffix(version, "+dirty") {
		return errors.New("the sources have changes that are in no commit: commit them first")
	}
	return nil
}
