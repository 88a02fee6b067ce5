package sim_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// librdkafka runs in a process of its own, so only real days have these ways.
var (
	librdkafkaGroup    = &way{name: "librdkafka group", consume: librdkafkaConsume, heartbeat: kafkaHeartbeat, hasIsolation: true}
	librdkafkaProducer = &publishingWay{name: "librdkafka producer", publish: librdkafkaProduce, storesOnce: true}
)

// librdkafkaLine is what testdata/librdkafka.py prints.
type librdkafkaLine struct {
	Kind, Text string
	Partition  int32
	Offset     int64
}

func librdkafkaConsume(ctx context.Context, c *dayClient) error {
	configs := map[string]any{
		"group.id": c.plan.group(), "auto.offset.reset": c.plan.reset(), "enable.auto.offset.store": false,
		"group.protocol":  []string{"classic", "consumer"}[c.plan.draw(2, "group protocol")],
		"isolation.level": "read_uncommitted", "max.partition.fetch.bytes": c.plan.fetchBytes(megabyte),
	}
	if c.plan.readCommitted {
		configs["isolation.level"] = "read_committed"
	}
	return runLibrdkafka(ctx, c, "consume", configs, func(line librdkafkaLine) (any, error) {
		return nil, c.handle(ctx, line.Partition, line.Offset, []byte(line.Text))
	})
}

func librdkafkaProduce(ctx context.Context, c *dayClient) error {
	next, stop := iter.Pull(c.orders(ctx))
	defer stop()
	var o order
	return runLibrdkafka(ctx, c, "produce", map[string]any{"enable.idempotence": true}, func(line librdkafkaLine) (any, error) {
		switch {
		case line.Kind == "next":
			o, _ = next() // there is one until ctx ends
			return map[string]any{"key": string(o.key), "value": string(o.value), "partition": o.partition}, ctx.Err()
		case line.Text == "":
			c.acknowledged(o)
		default:
			c.report(&c.seen.failedPublishes, o.madeAt, o.partition, "fails to publish: %s", line.Text)
		}
		return nil, nil
	})
}

// runLibrdkafka runs the program until it exits. respond returns the response to each line that is about a record.
func runLibrdkafka(ctx context.Context, c *dayClient, role string, configs map[string]any,
	respond func(librdkafkaLine) (any, error)) error {
	maps.Copy(configs, map[string]any{"bootstrap.servers": strings.Join(c.Brokers, ","), "client.id": c.Name,
		"security.protocol": "SASL_SSL", "ssl.ca.location": c.login.authority, "sasl.mechanism": "OAUTHBEARER"})
	if c.login.token == nil {
		maps.Copy(configs, map[string]any{"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": c.login.user,
			"sasl.password": c.login.password})
	}
	text, _ := json.Marshal(configs) // it has nothing that could fail
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, "python3", "-B", "testdata/librdkafka.py", role, c.plan.topic(), string(text))
	cmd.Stderr, cmd.WaitDelay, cmd.Cancel = &log, hangLimit, func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	var err error
	for lines, responses := json.NewDecoder(out), json.NewEncoder(in); err == nil; {
		var line librdkafkaLine
		var response any
		switch err = lines.Decode(&line); {
		case err != nil:
		case line.Kind == "token":
			response = map[string]any{"expires": time.Now().Add(tokenLife).Unix(), "token": c.login.token()}
		case line.Kind == "error":
			c.gaveUp(errors.New(line.Text))
		default:
			response, err = respond(line)
		}
		if err == nil {
			err = responses.Encode(response)
		}
	}
	in.Close()
	exit := cmd.Wait()
	return fmt.Errorf("running librdkafka: %w: %s", errors.Join(err, exit), &log)
}
