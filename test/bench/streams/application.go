package main

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// An application gets the node's address as its last argument. It prints "idle", reads a line with the kind, the name and the output
// topic of a job, runs that until the next line, and begins again.

// applicationArgument makes this program the application with the Go library.
const applicationArgument = "application"

func serve(address string) error {
	c, err := client.Connect(context.Background(), "kafka://"+address)
	for orders := bufio.NewReader(os.Stdin); err == nil; {
		fmt.Println("idle")
		var kind, name, output string
		if _, err := fmt.Fscanln(orders, &kind, &name, &output); err != nil {
			return err
		}
		ctx, stop := context.WithCancel(context.Background())
		go func() {
			_, _ = orders.ReadString('\n')
			stop()
		}()
		err = streams.New(c, topology(kind, name, output), streams.WithStorage(streams.InMemory()),
			streams.CommitEvery(100*time.Millisecond)).Run(ctx)
	}
	return err
}

func topology(kind, name, output string) *streams.Topology {
	text := func(name string) serde.Topic[string, string] {
		return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
	}
	t := streams.NewTopology(name)
	events := streams.From(t, text(stream))
	if kind == "count" {
		streams.CountWindows(events, "state", streams.Tumbling(time.Minute).Grace(0)).To(
			serde.Topic[streams.Windowed[string], int64]{Name: output, Key: streams.WindowKeys(serde.String()), Value: serde.Int64()})
		return t
	}
	streams.Join(events, streams.TableFrom(t, "state", text(table)), func(_ context.Context, _, event, row string) (string, error) {
		return event + row, nil
	}).To(text(output))
	return t
}

//go:embed Streams.java
var javaSource []byte

// compileJava returns the command of the application with Kafka Streams. kafka.Command would switch off the optimizing compiler.
func compileJava(ctx context.Context, dir string) (command []string, _ error) {
	jars, err := kafka.Library(ctx, "org.apache.kafka", "kafka-streams", trio.KafkaVersion)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "Streams.java")
	if err := os.WriteFile(file, javaSource, 0o600); err != nil {
		return nil, err
	}
	if out, err := exec.CommandContext(ctx, "javac", "-cp", jars, file).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling Streams.java: %w\n%s", err, out)
	}
	// Kafka Streams has its state directory below the temporary one.
	return []string{"java", "-Djava.io.tmpdir=" + dir, "-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", "-cp",
		jars + string(os.PathListSeparator) + dir, "Streams"}, nil
}
