package main

import (
	"bufio"
	"context"
	"embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe/troupe/test/internal/kafka"
)

//go:embed apps
var apps embed.FS

// job is one run of an application. Its kind is count or join.
type job struct{ kind, name, stream, table, output, dir string }

// contender is a program that prints "idle", reads a line with the fields of a job, runs that until the next line, and prints "idle" again.
type contender struct {
	name    string
	command []string
	// warmsUp is set if it does a job before the one that counts.
	warmsUp bool
}

const defaultCache = 64 << 20

// ours returns the Go library, with its state in memory if it has no cache.
func (w *world) ours(protocol string, cacheBytes int64) contender {
	url, place, program := "kafka://"+w.node.Kafka[0], "memory", "inmemory"
	if protocol == "NATS" {
		url = w.node.NATS[0]
	}
	if cacheBytes > 0 {
		place, program = "disk", "ondisk"
	}
	return contender{name: fmt.Sprintf("Go, %s, %s", protocol, place),
		command: []string{filepath.Join(w.dir, program), "-url", url, "-cache", fmt.Sprint(cacheBytes), "-profiles", w.profiles}}
}

// chooseContenders prepares those that are selected.
func (w *world) chooseContenders(ctx context.Context) (all []contender, _ error) {
	selected, err := regexp.Compile(w.selected)
	if err != nil {
		return nil, fmt.Errorf("-contenders: %w", err)
	}
	if err := os.CopyFS(w.dir, apps); err != nil {
		return nil, err
	}
	build := exec.CommandContext(ctx, "go", "build", "-o", w.dir, "github.com/troupe/troupe/test/bench/streams/goapp/...")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building the Go contenders: %w\n%s", err, out)
	}
	all = []contender{w.ours("Kafka", 0), w.ours("NATS", 0), w.ours("Kafka", defaultCache), w.ours("NATS", defaultCache)}
	for _, stores := range [][2]string{{"memory", "InMemoryDslStoreSuppliers"}, {"RocksDB", "RocksDBDslStoreSuppliers"}} {
		if name := "Kafka Streams, " + stores[0]; selected.MatchString(name) {
			java, err := w.compileJava(ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, contender{name, append(java, w.node.Kafka[0], stores[1]), true})
		}
	}
	if name := "Quix Streams"; selected.MatchString(name) {
		if err := exec.CommandContext(ctx, w.python, "-c", "import quixstreams").Run(); err != nil {
			fmt.Fprintf(os.Stderr, "%s is left out, as %s can't import quixstreams: %v\n", name, w.python, err)
		} else {
			all = append(all, contender{name: name, command: []string{w.python, filepath.Join(w.dir, "apps", "quix.py"), w.node.Kafka[0]}})
		}
	}
	return slices.DeleteFunc(all, func(c contender) bool { return !selected.MatchString(c.name) }), nil
}

// compileJava returns the command of the Java program. Running its source would add the compiler to its memory, and kafka.Command would
// switch off the optimizing one.
func (w *world) compileJava(ctx context.Context) (command []string, _ error) {
	jars, err := kafka.Library(ctx, "org.apache.kafka", "kafka-streams", kafka.Version)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(w.dir, "apps")
	if _, err := os.Stat(filepath.Join(dir, "Streams.class")); err != nil {
		if out, err := exec.CommandContext(ctx, "javac", "-cp", jars, filepath.Join(dir, "Streams.java")).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("compiling Streams.java: %w\n%s", err, out)
		}
	}
	// RocksDB unpacks its library into the temporary directory.
	return slices.Concat([]string{"java", "-Djava.io.tmpdir=" + w.dir}, strings.Fields(w.jvm),
		[]string{"-cp", jars + string(os.PathListSeparator) + dir, "Streams"}), nil
}

// process is a contender that runs.
type process struct {
	cmd    *exec.Cmd
	orders io.Writer
	// idle gets a value for each such line, and ended is closed after the last.
	idle, ended chan struct{}
	complaints  strings.Builder
	kill        func()
}

func (c contender) start(ctx context.Context) (_ *process, err error) {
	ctx, cancel := context.WithCancel(ctx)
	p := &process{cmd: exec.CommandContext(ctx, c.command[0], c.command[1:]...), idle: make(chan struct{}, 3), ended: make(chan struct{})}
	p.kill = func() { cancel(); <-p.ended }
	p.cmd.Stderr = &p.complaints
	var out io.Reader
	if p.orders, err = p.cmd.StdinPipe(); err == nil {
		if out, err = p.cmd.StdoutPipe(); err == nil {
			err = p.cmd.Start()
		}
	}
	if err != nil {
		cancel()
		return nil, err
	}
	go func() {
		defer close(p.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if lines.Text() == "idle" {
				p.idle <- struct{}{}
			}
		}
		_ = p.cmd.Wait() // failure has its state
	}()
	return p, p.awaitIdle()
}

func (p *process) awaitIdle() error {
	select {
	case <-p.idle:
	case <-p.ended:
		if len(p.idle) == 0 {
			return p.failure()
		}
	}
	return nil
}

// failure may be called once the process has ended.
func (p *process) failure() error {
	return fmt.Errorf("the application has ended with %v:\n%s", p.cmd.ProcessState, p.complaints.String())
}
