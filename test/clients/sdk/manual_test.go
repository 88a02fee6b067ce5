package sdk

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/manual"
)

// The manual's program for the Go client compiles as it is, and works with the other address that the page names.
func TestExampleInManualWorksOverNATS(t *testing.T) {
	t.Parallel()
	const address = "kafka://localhost:9092"
	program := manual.Read(t, "docs/build/clients.md").Section(t, "go", "go")[0].Text
	if !strings.Contains(program, address) {
		t.Fatalf("got a program that connects elsewhere, want %s:\n%s", address, program)
	}
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"))
	run := exec.Command(build(t, strings.Replace(program, address, c.NATS(), 1)))
	run.Stderr = os.Stderr
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(time.Minute, func() { run.Process.Kill() })
	defer late.Stop()
	line, err := bufio.NewReader(out).ReadString('\n')
	if want := "ann: two apples\n"; err != nil || line != want {
		t.Errorf("got %q and error %v, want %q", line, err, want)
	}
	run.Process.Kill() // it waits for more
	run.Wait()
}

// build compiles a program as if it were in the module's tree, so that it can import the client.
func build(t *testing.T, program string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	source, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	place, err := filepath.Abs("example/main.go")
	if err != nil {
		t.Fatal(err)
	}
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {place: source}})
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{source: []byte(program), overlay: replace} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	binary = filepath.Join(dir, "example")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./example").
		CombinedOutput(); err != nil {
		t.Fatalf("the program does not compile: %v\n%s\n%s", err, out, program)
	}
	return binary
}
