package main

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
	"github.com/troupe/troupe/cmd/troupe/dropin"
	"github.com/troupe/troupe/cmd/troupe/settingsfile"
)

// kafkaServerName is the name under which the program is the entry point of the drop-in image.
const kafkaServerName = "kafka-server-start"

// runKafkaServer runs a node with the settings of a Kafka container, and returns its exit code.
func (s shell) runKafkaServer(ctx context.Context, args []string) int {
	flush := s.queueOutput()
	defer flush()
	ctx, release := surviveHangups(ctx)
	defer release()
	err := s.serveAsKafka(ctx, args)
	if err == nil {
		return exitDone
	}
	fmt.Fprintf(s.errorOutput(), "troupe: %s\nsee: docs/start/drop-in.md\n", printable(redact.URLs(err.Error()), "\n\t"))
	if isMisuse(err) {
		return exitMisused
	}
	return exitFailed
}

func (s shell) serveAsKafka(ctx context.Context, args []string) error {
	env := s.environment()
	plan, err := dropin.Translate(dropin.Container{Env: env, Args: args, Root: "/", Overrides: overridingConfigs(nil, s.lookup)})
	if err != nil {
		return misuse{err}
	}
	set, flags := settings{container: &plan, origins: map[string]origin{}}, pflag.NewFlagSet("", pflag.ContinueOnError)
	set.declare(flags)
	set.file = "Kafka's configuration"
	if err := set.resolveWith(flags, settingsfile.File{Values: plan.Settings}, s.lookup); err != nil {
		return err
	}
	strange, err := checkVariables(flags, s.variables)
	if err != nil {
		return err
	}
	log, err := set.newLog(queueOf(s.err))
	if err != nil {
		return misuse{err}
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
		printReady(s.out, dropin.ReadyLine(c.ID), s.err, log)
		return plan.ExplainVolume(c.Serve(ctx, l))
	}
	if plan.Broker != nil {
		if set.seeds, err = plan.Broker.FindSeeds(ctx, set.seeds, log); err != nil {
			return fmt.Errorf("looking for the other brokers: %w", err)
		}
	}
	set.yieldTakenPorts(log)
	go dropin.ReportDedicatedSeeds(ctx, set.nodeID, set.directories()[0], set.seeds, log)
	return plan.ExplainVolume(serve(ctx, &set, strange, s.lookup, s.out, s.err))
}

func (s shell) environment() map[string]string {
	env := map[string]string{}
	for _, name := range s.variables {
		env[name], _ = s.lookup(name)
	}
	return env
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
			log.Info().Err(err).Msgf("the %s listener is off; %s sets another address", name, variable(name))
			*address = "off"
		}
	}
}
