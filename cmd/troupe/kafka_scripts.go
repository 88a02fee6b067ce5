package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/cmd/troupe/dropin"
	"github.com/troupe/troupe/cmd/troupe/kafkascripts"
	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// runKafkaScript runs the program under the name of one of Kafka's client scripts, and returns its exit code.
func runKafkaScript(ctx context.Context, s cli.Shell, name string, args []string) int {
	// Like a JVM, a script finishes its work when its output or its terminal is closed: it commits, leaves its group or flushes.
	signal.Ignore(syscall.SIGPIPE)
	signals, hangup := []os.Signal{os.Interrupt, syscall.SIGTERM}, make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) { // as by nohup
		signals = append(signals, syscall.SIGHUP)
		signal.Notify(hangup, syscall.SIGHUP)
	}
	ctx, restoreSignals := signal.NotifyContext(ctx, signals...)
	defer restoreSignals()
	context.AfterFunc(ctx, restoreSignals) // a second signal kills the process
	stalls := s.ReportStalls("WARN")
	connect := func(ctx context.Context, properties map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
		cl, err := connectWithProperties(ctx, s, properties, stalls, opts)
		if err != nil {
			return nil, scriptError{err}
		}
		return cl, nil
	}
	code := kafkascripts.Run(ctx, name, args, kafkascripts.Process{
		In: s.In, Out: s.Out, Err: s.Err, Connect: connect, Version: "Troupe " + version.ThisBuild().Version,
	})
	signal.Stop(hangup)
	if len(hangup) > 0 {
		return cli.ExitHangup
	}
	return code
}

// scriptAdvice replaces the options of the SDK and the flags of `troupe`, which the scripts lack, by a client's properties.
var scriptAdvice = strings.NewReplacer(
	"give a user and a password (WithPassword, --user) or a token (WithToken, --token-file)",
	"set security.protocol, sasl.mechanism and sasl.jaas.config in the file of --command-config",
	"WithMechanism, ", "",
	"RootCAs of WithTLS, --tls-ca", "ssl.truststore.location in the file of --command-config",
	"Certificates of WithTLS, --tls-cert and --tls-key", "ssl.keystore.location in the file of --command-config",
	"WithTLS, --tls-ca", "security.protocol=SSL or SASL_SSL in the file of --command-config",
	", or give --token-file", "",
	"--client-config", "--command-config",
)

// scriptError is an error of connecting, with advice that a script's user can follow.
type scriptError struct{ error }

func (e scriptError) Error() string { return scriptAdvice.Replace(e.error.Error()) }
func (e scriptError) Unwrap() error { return e.error }

func connectWithProperties(ctx context.Context, s cli.Shell, p map[string]string, stalls client.Option,
	opts []kgo.Opt) (*kgo.Client, error) {
	config, err := clientconfig.FromProperties(p, dropin.Container{Env: s.Environment(), Root: "/"}.ClientJAAS)
	if err != nil {
		return nil, err
	}
	var a cli.Access
	if err := a.Apply(config, s.Warn); err != nil {
		return nil, err
	}
	if err := kgo.ValidateOpts(opts...); err != nil {
		return nil, err
	}
	cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+a.Bootstrap, append(a.Options(), stalls), opts...)
	if err != nil && !errors.Is(err, client.ErrOption) && !errors.Is(err, client.ErrLogin) && !errors.Is(err, client.ErrTLS) {
		err = fmt.Errorf("%w: %w", kafkascripts.ErrUnreachable, err)
	}
	return cl, err
}
