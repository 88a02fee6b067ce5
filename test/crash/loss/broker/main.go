// Command broker is a node on a disk that writes down what became durable, for the tests of package loss. It takes the
// flags of `troupe serve` that those tests use.
//
// It promises to be the node that cmd/node starts, but for the ledger. It must never be used for anything else.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/test/crash/loss"
	"github.com/troupe/troupe/wal"
)

func main() {
	fmt.Fprintln(os.Stderr, "broker:", run())
	os.Exit(1)
}

// run serves until the process is killed; what it returns is why it could not.
func run() error {
	flags := flag.NewFlagSet("broker", flag.ContinueOnError)
	data := flags.String("data", "", "data directory")
	kafka := flags.String("kafka", "", "where clients connect")
	flags.String("peer", "off", "not used: this node stays alone")
	flags.String("nats-routes", "off", "not used, likewise")
	flags.String("nats", "off", "ignored")
	http := flags.String("http", "", "where the metrics are")
	if err := flags.Parse(os.Args[2:]); err != nil { // behind "serve"
		return err
	}
	ledger, err := loss.OpenLedger(os.Getenv("LOSS_LEDGER"), *data, wal.RealDisk())
	if err != nil {
		return err
	}
	n, err := node.Start(context.Background(), node.Options{
		ID: 1, Dir: *data, Kafka: []node.Listener{{Name: "PLAINTEXT", Bind: *kafka}}, HTTP: *http,
		SegmentBytes:   256 << 10,             // many rolls in a short run
		CommitLogBytes: wal.MinCommitLogBytes, // and many checkpoints
		Log:            zerolog.New(os.Stderr).With().Timestamp().Logger(),
		Disk:           ledger,
	})
	if err != nil {
		return err
	}
	ledger.Started()
	fmt.Println("ready", n)
	select {}
}
