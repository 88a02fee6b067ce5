package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// writeInput returns a function that writes the input of commands, with a view in each line.
func writeInput(layout string) func(trial, context.Context, int) error {
	return func(t trial, _ context.Context, records int) error {
		var text []byte
		for i := range records {
			text = fmt.Appendf(text, layout+"\n", view(i))
		}
		return os.WriteFile(t.inputFile(), text, 0o600)
	}
}

func (t trial) inputFile() string { return filepath.Join(t.dir, "input") }

// command runs this side's binary, and returns its CPU seconds.
func (t trial) command(ctx context.Context, args ...string) (cpu float64, _ error) {
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, t.troupe, args...)
	cmd.Env = append(os.Environ(), "TROUPE_REGISTRY="+t.cluster.HTTP[0], "TROUPE_OPERATOR="+t.cluster.HTTP[0])
	cmd.Stdout, cmd.Stderr = io.Discard, &complaint // through a pipe
	if input, err := os.Open(t.inputFile()); err == nil {
		defer input.Close()
		cmd.Stdin = input
	}
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("troupe %.80s: %w: %s", strings.Join(args, " "), err, &complaint)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), nil
}

func runCommand(args ...string) useFunc {
	return func(t trial, ctx context.Context, _ int) (float64, []figure, error) {
		cpu, err := t.command(ctx, append(args, t.topic, "-b", t.contender.bootstrap)...)
		return cpu, nil, err
	}
}

func describeCrowd(noun string) useFunc {
	return func(t trial, ctx context.Context, n int) (float64, []figure, error) {
		cpu, err := t.command(ctx, append([]string{noun, "describe", "-b", t.contender.bootstrap}, crowdNames(n)...)...)
		return cpu, nil, err
	}
}

func (t trial) startOften(ctx context.Context, times int) (total float64, _ []figure, _ error) {
	for range times {
		cpu, err := t.command(ctx, "version")
		if err != nil {
			return 0, nil, err
		}
		total += cpu
	}
	return total, nil, nil
}
