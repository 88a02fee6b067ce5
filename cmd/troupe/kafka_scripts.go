package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/cmd/troupe/kafkascripts"
	"github.com/troupe/troupe/gateway/client"
)

// runKafkaScript runs the program under the name of one of Kafka's client scripts, and returns its exit code.
func (s shell) runKafkaScript(ctx context.Context, name string, args []string) int {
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
	code := kafkascripts.Run(ctx, name, args, kafkascripts.Process{
		In: s.in, Out: s.out, Err: s.err, Connect: connectWithProperties, Version: "Troupe " + thisBuild().Version,
	})
	signal.Stop(hangup)
	if len(hangup) > 0 {
		return exitHangup
	}
	return code
}

func connectWithProperties(ctx context.Context, properties map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	config, err := clientconfig.FromProperties(properties)
	if err != nil {
		return nil, err
	}
	var a access
	if err := a.apply(config); err != nil {
		return nil, err
	}
	if err := kgo.ValidateOpts(opts...); err != nil {
		return nil, err
	}
	cl, err := client.ConnectKafka(ctx, "kafka://"+a.bootstrap, a.options(), opts...)
	if err != nil && !errors.Is(err, client.ErrOption) && !errors.Is(err, client.ErrLogin) && !errors.Is(err, client.ErrTLS) {
		err = fmt.Errorf("%w: %w", kafkascripts.ErrUnreachable, err)
	}
	return cl, err
}
