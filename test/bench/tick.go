package main

import (
	"context"
	"time"
)

// tick calls do after each step, until span has passed. elapsed is when the call was due: calls that are late follow each other at once.
func tick(ctx context.Context, step, span time.Duration, do func(begun time.Time, elapsed time.Duration)) error {
	begun := time.Now()
	wait, stop, err := newTicker(step)
	if err != nil {
		return err
	}
	defer stop()
	for elapsed := step; elapsed <= span && ctx.Err() == nil; elapsed += step {
		for time.Since(begun) < elapsed {
			if err := wait(); err != nil {
				return err
			}
		}
		do(begun, elapsed)
	}
	return ctx.Err()
}
