//go:build e2e

//troupe:slow

package interop

import (
	"context"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/kafka"
)

// shell runs a command with input on its standard input and returns its standard output.
func shell(t *testing.T, input string, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	var out, errs strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, out.String(), errs.String())
	}
	return out.String()
}

// java runs one of Kafka's own programs. Its first run leaves an archive of its classes beside the jars, which halves the time of
// later ones. Java ignores an archive that another version has written.
func java(t *testing.T, jars, input, class string, args ...string) string {
	t.Helper()
	cmd := kafka.Command(t.Context(), jars, class, args...)
	run := func(flag string) string {
		return shell(t, input, cmd.Path, append([]string{flag, "-Xlog:disable"}, cmd.Args[1:]...)...)
	}
	archive := filepath.Join(filepath.Dir(jars), class+".jsa")
	if _, err := os.Stat(archive); err == nil {
		return run("-XX:SharedArchiveFile=" + archive)
	}
	unfinished := archive + "." + rand.Text()
	out := run("-XX:ArchiveClassesAtExit=" + unfinished)
	if err := os.Rename(unfinished, archive); err != nil {
		t.Logf("the classes of %s are not archived: %v", class, err)
	}
	return out
}
