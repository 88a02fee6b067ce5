package serve

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/rs/zerolog"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/dropin"
	"github.com/troupe/troupe/cmd/troupe/settingsfile"
)

// KafkaServerName is the name under which the program is the entry point of the drop-in image.
const KafkaServerName = "kafka-server-start"

// RunKafkaServer runs a node with the settings of a Kafka container, and returns its exit code.
func RunKafkaServer(ctx context.Context, s cli.Shell, args []string) int {
	flush := QueueOutput(&s)
	defer flush()
	ctx, release := surviveHangups(ctx)
	defer release()
	err := serveAsKafka(ctx, s, args)
	if err == nil {
		return cli.ExitDone
	}
	fmt.Fprintf(ErrorOutput(s), "troupe: %s\nsee: docs/start/drop-in.md\n", cli.Printable(redact.URLs(err.Error()), "\n\t"))
	if cli.IsMisuse(err) {
		return cli.ExitMisused
	}
	return cli.ExitFailed
}

func serveAsKafka(ctx context.Context, s cli.Shell, args []string) error {
	env := s.Environment()
	plan, err := dropin.Translate(dropin.Container{Env: env, Args: args, Root: "/", Overrides: overridingConfigs(nil, s.Lookup)})
	if err != nil {
		return cli.Misuse(err)
	}
	set, flags := settings{container: &plan, origins: map[string]cli.Origin{}}, pflag.NewFlagSet("", pflag.ContinueOnError)
	set.declare(flags)
	set.file = "Kafka's configuration"
	if err := set.resolveWith(flags, settingsfile.File{Values: plan.Settings}, s.Lookup); err != nil {
		return err
	}
	strange, err := checkVariables(flags, s.Variables)
	if err != nil {
		return err
	}
	log, err := set.newLog(queueOf(s.Err))
	if err != nil {
		return cli.Misuse(err)
	}
	if len(plan.Ignored) > 0 {
		log.Warn().Strs("settings", plan.Ignored).Msg("these settings have no effect in Troupe")
	}
	for _, warning := range plan.Warnings {
		log.Warn().Msg(warning)
	}
	ctx, restoreSignals := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer restoreSignals()
	context.AfterFunc(ctx, restoreSignals)
	if c := plan.Controller; c != nil {
		l, err := net.Listen("tcp", c.Address)
		if err != nil {
			return fmt.Errorf("listening for brokers: %w", err)
		}
		printReady(s.Out, dropin.ReadyLine(c.ID), s.Err, log)
		return plan.ExplainVolume(c.Serve(ctx, l))
	}
	if plan.Broker != nil {
		if set.seeds, err = plan.Broker.FindSeeds(ctx, set.seeds, log); err != nil {
			return fmt.Errorf("looking for the other brokers: %w", err)
		}
	}
	set.yieldTakenPorts(log)
	go dropin.ReportDedicatedSeeds(ctx, set.nodeID, set.directories()[0], set.seeds, log)
	return plan.ExplainVolume(run(ctx, &set, strange, s.Lookup, s.Out, s.Err))
}

// yieldTakenPorts closes the listeners that Kafka lacks if their default ports are taken, as in a pod or on the host's network.
func (s *settings) yieldTakenPorts(log zerolog.Logger) {
	for name, address := range map[string]*string{"http": &s.http, "nats": &s.nats} {
		if s.origins[name] != fromDefault {
			continue
		}
		if l, err := net.Listen("tcp", *address); err == nil {
			l.Close()
		} else {
			log.Info().Err(err).Msgf("the %s listener is off; %s sets another address", name, cli.Variable(name))
			*address = "off"
		}
	}
}
