package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/headroom"
	"github.com/troupe/troupe/cmd/troupe/kafkascripts"
	"github.com/troupe/troupe/cmd/troupe/serve"
)

func main() {
	program := strings.TrimSuffix(filepath.Base(os.Args[0]), ".sh")
	if len(os.Args) > 1 && os.Args[1] == "serve" || program == serve.KafkaServerName {
		serve.RaiseTimerSlack()
	}
	log.SetFlags(0) // the Go client warns through the default log, whose times have no zone
	s := cli.Shell{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Lookup: os.LookupEnv}
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		s.Variables = append(s.Variables, name)
	}
	switch {
	case program == serve.KafkaServerName:
		headroom.Stop()
		os.Exit(serve.RunKafkaServer(context.Background(), s, os.Args[1:]))
	case kafkascripts.Has(program):
		os.Exit(runKafkaScript(context.Background(), s, program, os.Args[1:]))
	}
	os.Exit(run(context.Background(), s, os.Args[1:]))
}

// run executes a command line and returns its exit code.
func run(ctx context.Context, s cli.Shell, args []string) int {
	root := rootCommand(s, args...)
	if c, _, _ := root.Find(args); c.Parent() == root && (c.Name() == "serve" || c.Name() == "local") {
		headroom.Stop()
		flush := serve.QueueOutput(&s)
		defer flush()
		root = rootCommand(s, args...) // the commands have copies of s
	}
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return cli.ExitDone
	}
	var code *cli.ExitError
	if errors.As(err, &code) && code.Err == nil {
		return code.Code
	}
	fmt.Fprintf(serve.ErrorOutput(s), "troupe: %s\n", cli.Printable(redact.URLs(inOurWords(err.Error())), "\n\t"))
	if code != nil {
		return code.Code
	}
	if cli.LacksRight(err) {
		fmt.Fprintln(s.Err, "an administrator can grant the permission with `troupe acl add`, and see which ACL decides with "+
			"`troupe acl test`")
	}
	if errors.Is(err, kerr.KafkaStorageError) {
		fmt.Fprintln(s.Err, "a node can't use its disk or its object store, or an object is lost: `troupe cluster doctor` shows the cause")
	}
	if cli.IsMisuse(err) {
		fmt.Fprintf(s.Err, "see: %s --help\n", cmd.CommandPath())
		return cli.ExitMisused
	}
	return cli.ExitFailed
}

// strict makes cobra's own commands reject unknown names, as ours do.
func strict(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args = cli.HoldsCommands
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
		case "help":
			c.Args = func(_ *cobra.Command, args []string) error {
				about, rest, err := root.Find(args)
				if err != nil || !about.HasSubCommands() {
					return err
				}
				return cli.HoldsCommands(about, rest)
			}
		}
	}
}
