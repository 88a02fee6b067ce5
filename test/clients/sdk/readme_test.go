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
)

// firstScreen returns README.md's example for the client: the indented lines from its Connect on.
func firstScreen(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), "    c, err := client.Connect(")
	if !found {
		t.Fatal("README.md does not show how to connect")
	}
	code := "c, err := client.Connect("
	for line := range strings.Lines(rest) {
		body, indented := strings.CutPrefix(line, "    ")
		if code != "c, err := client.Connect(" && !indented {
			break
		}
		code += body
	}
	return code
}

// The lines that README.md shows compile as they are, and work with a node.
func TestExampleInReadmeWorks(t *testing.T) {
	t.Parallel()
	code := firstScreen(t)
	if n := strings.Count(code, "\n"); n >= 15 {
		t.Errorf("README.md takes %d lines for it, and promises less than 15", n)
	}
	const address = "nats://localhost:4222"
	if !strings.Contains(code, address) {
		t.Fatalf("the lines connect elsewhere than to %s:\n%s", address, code)
	}
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"))
	program := "package main\n\n" +
		"import (\n" +
		"\t\"context\"\n" +
		"\t\"fmt\"\n" +
		"\t\"os\"\n\n" +
		"\t\"github.com/troupe/troupe/gateway/client\"\n" +
		")\n\n" +
		"func main() {\n" +
		"\tif err := screen(context.Background()); err != nil {\n" +
		"\t\tfmt.Fprintln(os.Stderr, err)\n" +
		"\t\tos.Exit(1)\n" +
		"\t}\n" +
		"}\n\n" +
		"func screen(ctx context.Context) error {\n" + strings.Replace(code, address, c.NATS(), 1) + "\treturn nil\n}\n"
	run := exec.Command(build(t, program))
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
	if err != nil || line != "hello\n" {
		t.Errorf("it printed %q, %v", line, err)
	}
	run.Process.Kill() // it waits for more
	run.Wait()
}

// build compiles a program as if it were in the module's tree, so that it can import the client.
func build(t *testing.T, program string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	source, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	place, err := filepath.Abs("firstscreen/main.go")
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
	binary = filepath.Join(dir, "firstscreen")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./firstscreen").
		CombinedOutput(); err != nil {
		t.Fatalf("the lines do not compile: %v\n%s\n%s", err, out, program)
	}
	return binary
}
