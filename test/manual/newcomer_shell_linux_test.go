//go:build e2e

package manual

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
)

// hangAfter is a time that only a hang reaches, also for a command that compiles the project.
const hangAfter = 7 * time.Minute

// newcomer follows a page. The rules for a page are:
//
//   - An `sh` example must succeed. A `text` example after it is its output, with standard error.
//   - A `go` example begins with `// Save as /tmp/FILE`, or with `// From FILE` if it quotes a file of the repository.
//   - Output is compared by MatchOutput. The numbers for PID1 to PID9 replace these names in later commands.
//   - `troupe serve`, `troupe local` and `make demo` run until their ready line, and continue in the background. They get a Ctrl-C when the
//     next one starts or the page ends. Their output is standard output only.
type newcomer struct {
	t    *testing.T
	dir  string
	tmp  string // stands for /tmp
	env  []string
	pids []string // a name, its number, and so on
}

var serverCommand = regexp.MustCompile(`troupe (serve|local)\b|make demo`)

func (n *newcomer) follow(examples []Example) {
	interrupt := func() {}
	defer func() { interrupt() }()
	var last Example
	var printed string
	for _, e := range examples {
		switch {
		case e.Language == "text" && last.Language == "sh":
			pids, ok := MatchOutput(printed, e.Text)
			if !ok {
				n.t.Fatalf("%s: got\n%swant\n%s", e, printed, e.Text)
			}
			n.pids = append(pids, n.pids...)
		case e.Language == "go":
			n.saveOrCompare(e)
		case e.Language != "sh":
			n.t.Fatalf("%s: got an example in %q, want commands in sh, or their output in text", e, e.Language)
		case e.Text == notFollowed:
		case serverCommand.MatchString(e.Text):
			interrupt()
			interrupt = func() {}
			printed, interrupt = n.start(e)
		default:
			printed = n.run(e)
			n.awaitSameTopics()
		}
		last = e
	}
}

// saveOrCompare saves a program, or checks a quotation against its source.
func (n *newcomer) saveOrCompare(e Example) {
	first, code, _ := strings.Cut(e.Text, "\n")
	if name, ok := strings.CutPrefix(first, "// Save as /tmp/"); ok {
		if err := os.WriteFile(filepath.Join(n.tmp, name), []byte(e.Text), 0o600); err != nil {
			n.t.Fatal(err)
		}
		return
	}
	name := strings.TrimPrefix(first, "// From ")
	source, err := os.ReadFile(filepath.Join(n.dir, name))
	if err != nil {
		n.t.Fatalf("%s: %v", e, err)
	}
	if _, ok := MatchOutput(string(source), "…\n"+code+"…\n"); !ok {
		n.t.Fatalf("%s: got\n%swant lines of %s", e, code, name)
	}
}

func (n *newcomer) shell(ctx context.Context, e Example) *exec.Cmd {
	script := strings.NewReplacer(append([]string{"/tmp/", n.tmp + "/"}, n.pids...)...).Replace(e.Text)
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = n.dir, n.env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

func (n *newcomer) run(e Example) string {
	ctx, cancel := context.WithTimeout(n.t.Context(), hangAfter)
	defer cancel()
	out, err := n.shell(ctx, e).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s: %s: got %v, want success:\n%s", e, e.Text, err, out)
	}
	return string(out)
}

// awaitSameTopics waits until the running nodes of `troupe local` know the same topics, as they do before a person has typed the next line.
func (n *newcomer) awaitSameTopics() {
	poll.NoError(n.t, func() error {
		lists := map[string]bool{}
		for _, port := range []string{"8080", "8180", "8280"} {
			var topics []string
			if response, err := http.Get("http://127.0.0.1:" + port + "/topics"); err == nil {
				json.NewDecoder(response.Body).Decode(&topics)
				response.Body.Close()
				lists[strings.Join(slices.Sorted(slices.Values(topics)), " ")] = true
			}
		}
		return poll.Want(len(lists) <= 1, "got the lists of topics %v, want one", lists)
	})
}

// start returns a server's output up to its ready line, and a function that stops it as Ctrl-C does.
func (n *newcomer) start(e Example) (printed string, interrupt func()) {
	var log strings.Builder
	cmd := n.shell(n.t.Context(), e)
	cmd.Stderr = &log
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		n.t.Fatal(err)
	}
	hang := time.AfterFunc(hangAfter, func() { cmd.Cancel() })
	defer hang.Stop()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if printed += lines.Text() + "\n"; strings.HasPrefix(lines.Text(), "ready ") {
			return printed, func() {
				hang.Reset(hangAfter)
				defer hang.Stop()
				syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
				io.Copy(io.Discard, out)
				// `make` fails after an interrupt, whatever its program does.
				if err := cmd.Wait(); err != nil && !strings.HasPrefix(e.Text, "make ") {
					n.t.Errorf("%s: got %v after Ctrl-C, want success:\n%s", e, err, &log)
				}
			}
		}
	}
	err = cmd.Wait()
	n.t.Fatalf("%s: %s: got %v, want a ready line:\n%s%s", e, e.Text, err, printed, &log)
	return "", nil
}
