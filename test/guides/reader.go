package guides

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/internal/terminal"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

// reader follows a page, in one directory and on one cluster.
type reader struct {
	terminal.Terminal
	t *testing.T
	settings
	// printed is the output of the last block.
	printed string
	// jobs has the programs that a later step needs.
	jobs []terminal.Job
	// atEnd runs after the page, while its jobs are not killed yet.
	atEnd func()
}

type settings struct {
	// examples is the binary with the Go examples, and url their address as the page has it.
	examples, url string
	soak          bool
}

const overKafka, overNATS = "kafka://localhost:9092", "nats://localhost:4222"

// newReader starts three nodes as `troupe local` does, but on free ports. The manual's addresses stand for the first node.
func newReader(t *testing.T, s settings) *reader {
	const size = 3
	free := slices.Collect(slices.Chunk(ports.Free(t, 5*size), size))
	clients, nats, http, peers, routes := free[0], free[1], free[2], free[3], free[4]
	var nodes []*process.Child
	for i := range size {
		dir, node := scratch.Dir(t), process.New(t, fmt.Sprint("node ", i+1))
		if err := node.Start(exec.Command(program.Troupe(t), "serve", "--node-id", strconv.Itoa(i+1), "--data", dir,
			"--seeds", strings.Join(peers, ","), "--kafka", clients[i], "--nats", nats[i], "--http", http[i], "--peer", peers[i],
			"--nats-routes", routes[i], "--commit-log-size", "16MiB")); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, node)
	}
	for _, node := range nodes {
		if _, err := node.AwaitReady(); err != nil {
			t.Fatal(err)
		}
	}
	env := []string{"TROUPE_BOOTSTRAP=" + clients[0], "TROUPE_OPERATOR=" + http[0], "TROUPE_REGISTRY=http://" + http[0],
		"NATS_URL=nats://" + nats[0], "LC_ALL=C.UTF-8"}
	renames := []string{"localhost:9092", clients[0], "localhost:4222", nats[0], "localhost:8080", http[0]}
	return &reader{Terminal: terminal.New(t, env, renames), t: t, settings: s, atEnd: func() {}}
}

func (r *reader) follow(blocks []Block) {
	defer func() { r.atEnd() }()
	for _, b := range blocks {
		if b.step != nil {
			r.t.Log(b)
			b.step(r, b.Example)
		}
	}
}

func (r *reader) shell(e manual.Example) { r.shellExits(e.Text, 0) }

func (r *reader) shellExits(script string, code int) {
	r.t.Helper()
	cmd := r.Command(r.t, script)
	out, err := cmd.CombinedOutput()
	if r.printed = string(out); cmd.ProcessState.ExitCode() != code {
		r.t.Fatalf("%s\ngot %v, want the exit code %d:\n%s", script, err, code, out)
	}
}

// goCommand returns the command that runs a Go example.
func (r *reader) goCommand(e manual.Example) string {
	return fmt.Sprintf("exec %q %s %s", r.examples, r.url, e)
}

func (r *reader) runGo(e manual.Example) { r.printed = r.Run(r.t, r.goCommand(e)) }

func (r *reader) compare(e manual.Example) {
	stated := e.Text
	if e.Language == "json" { // the page wraps its only line
		stated = strings.ReplaceAll(stated, "\n  ", "")
	}
	if _, ok := manual.MatchOutput(r.printed, stated); !ok {
		r.t.Errorf("%s: got\n%s\nwant\n%s", e, r.printed, stated)
	}
}

// start leaves a script running, for later steps.
func (r *reader) start(script, want string) terminal.Job {
	r.t.Helper()
	r.jobs = append(r.jobs, r.Start(r.t, script, want))
	return r.jobs[len(r.jobs)-1]
}

// interrupt presses Ctrl-C, after which a job must end without an error.
func (r *reader) interrupt(j terminal.Job) {
	r.t.Helper()
	j.Signal(syscall.SIGINT)
	if err := j.Wait(); err != nil {
		r.t.Fatalf("after Ctrl-C: %v", err)
	}
}

// await repeats a script until it succeeds, for as long as a job runs.
func (r *reader) await(j terminal.Job, script string) {
	r.t.Helper()
	j.Until(func() error {
		if out, err := r.Command(r.t, script).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: got %w, want success:\n%s", script, err, out)
		}
		return nil
	})
}

// java returns the start of a command line that runs a class or a source file.
func java(classPath string) string {
	return fmt.Sprintf("exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp %q ", classPath)
}

// installKafkaScript supplies one of the scripts of Kafka's bin directory, each of which runs a class.
func (r *reader) installKafkaScript(name, class string) {
	r.Install(r.t, name, "#!/bin/sh\n"+java(kafka.Need(r.t))+class+` "$@"`)
}
