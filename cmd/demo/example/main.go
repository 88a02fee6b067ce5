// Command example runs an instance of the stream processing application in cmd/demo/revenue until Ctrl-C. It shares the tasks with the
// instance that the demo runs.
//
//	troupe local --demo
//	go run ./cmd/demo/example kafka://HOST:PORT CONSOLE_URL
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe/troupe/cmd/demo/revenue"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: example kafka://HOST:PORT CONSOLE_URL, with the addresses that `troupe local --demo` prints")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "example:", err)
		os.Exit(1)
	}
}

func run(clusterURL, registryURL string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	registry, err := serde.NewRegistry(registryURL)
	if err != nil {
		return err
	}
	defer registry.Close()
	orders, err := revenue.Orders(ctx, registry)
	if err != nil {
		return err
	}
	c, err := client.Connect(ctx, clusterURL, client.WithLogger(slog.Default()))
	if err != nil {
		return err
	}
	defer c.Close()
	return streams.New(c, revenue.Topology(orders), streams.Watermarks(revenue.IdleTimeout)).Run(ctx)
}
