package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/cmd/troupe/kafkascripts"
)

// Exit codes of the command.
const (
	exitDone    = 0
	exitFailed  = 1 // the command was valid, but has failed
	exitMisused = 2 // invalid commands, flags, arguments or settings
	exitStorage = 3 // serve: a sync has failed, so the data on the disk can't be trusted any more
	exitUnmet   = 4 // produce: the condition does not hold; lookup: the key is absent

	exitBrokenPipe = 141 // what a shell reports for a process that SIGPIPE has ended
	exitHangup     = 129 // the same for SIGHUP
)

// shell holds the input, output and environment of one invocation, so that tests can replace them.
type shell struct {
	in     io.Reader
	out    io.Writer
	err    io.Writer
	lookup func(string) (string, bool) // looks up an environment variable
	// variables are the names of all environment variables.
	variables []string
}

func main() {
	program := strings.TrimSuffix(filepath.Base(os.Args[0]), ".sh")
	if len(os.Args) > 1 && os.Args[1] == "serve" || program == kafkaServerName {
		raiseTimerSlack()
	}
	log.SetFlags(0) // the Go client warns through the default log, whose times have no zone
	s := shell{in: os.Stdin, out: os.Stdout, err: os.Stderr, lookup: os.LookupEnv}
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		s.variables = append(s.variables, name)
	}
	switch {
	case program == kafkaServerName:
		os.Exit(s.runKafkaServer(context.Background(), os.Args[1:]))
	case kafkascripts.Has(program):
		os.Exit(s.runKafkaScript(context.Background(), program, os.Args[1:]))
	}
	os.Exit(s.run(context.Background(), os.Args[1:]))
}

// run executes a command line and returns its exit code.
func (s shell) run(ctx context.Context, args []string) int {
	root := s.root(args...)
	if c, _, _ := root.Find(args); c.Parent() == root && (c.Name() == "serve" || c.Name() == "local") {
		flush := s.queueOutput()
		defer flush()
		root = s.root(args...) // the commands have copies of s
	}
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitDone
	}
	var code *exitError
	if errors.As(err, &code) && code.err == nil {
		return code.code
	}
	fmt.Fprintf(s.errorOutput(), "troupe: %s\n", printable(redact.URLs(inOurWords(err.Error())), "\n\t"))
	if code != nil {
		return code.code
	}
	if lacksRight(err) {
		fmt.Fprintln(s.err, "an administrator can grant the permission with `troupe acl add`, and see which ACL decides with "+
			"`troupe acl test`")
	}
	if errors.Is(err, kerr.KafkaStorageError) {
		fmt.Fprintln(s.err, "a node can't use its disk or its object store, or an object is lost: `troupe cluster doctor` shows the cause")
	}
	if isMisuse(err) {
		fmt.Fprintf(s.err, "see: %s --help\n", cmd.CommandPath())
		return exitMisused
	}
	return exitFailed
}

// exitError is an error with an exit code of its own. If err is nil, the command has already reported the error.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// misuse is an error in the way the command was called.
type misuse struct{ error }

func misusef(format string, args ...any) error { return misuse{fmt.Errorf(format, args...)} }

func isMisuse(err error) bool {
	var m misuse
	if errors.As(err, &m) {
		return true
	}
	// Cobra's errors for unknown commands, and for flags that require or exclude each other, have no type of their
	// own.
	said := err.Error()
	return strings.HasPrefix(said, "unknown command") || strings.Contains(said, " flags in the group [")
}

// commandBuilders returns a function for each subcommand of the root, by its name.
func (s shell) commandBuilders() map[string]func() *cobra.Command {
	return map[string]func() *cobra.Command{
		"serve": s.serve, "local": s.local, "config": s.config, "topic": s.topic, "cluster": s.cluster, "partition": s.partition,
		"group": s.group, "txn": s.txn, "user": s.user, "acl": s.acl, "quota": s.quota, "token": s.token, "produce": s.produce,
		"consume": s.consume, "perf": s.perf, "log": s.logCommand, "import": s.importCommand, "link": s.link, "cert": s.cert,
		"storage": s.storage, "sim": simCommand, "schema": s.schema, "registry": s.rpkRegistry, "lookup": s.lookUpKey, "queue": s.queue,
		"top": s.top, "migrate": s.migrate, "bounds": s.bounds, "streams": s.streams, "version": versionCommand,
	}
}

// root returns the root command with the subcommand that args begin with, or else with all. Declaring the flags of all takes longer than
// most commands run.
func (s shell) root(args ...string) *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "An event-streaming broker that speaks Kafka's protocol",
		Long: "troupe runs a broker that any Kafka client can use, and includes a client.\n" +
			"Start a broker with `troupe serve`; then use `troupe produce` and `troupe consume`.\n" +
			"The usual flags of rpk, kcat and Kafka's scripts work, too, or the error names the one to use.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          holdsCommands,
	}
	showVersion := root.Flags().Bool("version", false, "show the version")
	root.RunE = func(c *cobra.Command, _ []string) error {
		if !*showVersion {
			return c.Help()
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), thisBuild())
		return err
	}
	root.SetHelpFunc(printHelp)
	root.SetUsageFunc(printUsage)
	root.SetIn(s.in)
	root.SetOut(s.out)
	root.SetErr(s.err)
	root.SetFlagErrorFunc(explainFlagError)
	builders := s.commandBuilders()
	if len(args) > 0 && builders[args[0]] != nil {
		root.AddCommand(builders[args[0]]())
	} else {
		for _, build := range builders {
			root.AddCommand(build())
		}
	}
	decimalCommands(root)
	strict(root)
	guardPathArguments(root) // before the spellings, so that these two get the arguments that they add
	guardEmptyArguments(root)
	addSpellings(root)
	guardPathFlags(root)
	guardFlagValues(root)
	return root
}

// arguments reports a wrong number of arguments as misuse, like a wrong flag.
func arguments(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if err := check(c, args); err != nil {
			return misusef("%w; usage: %s", err, c.UseLine())
		}
		return nil
	}
}
