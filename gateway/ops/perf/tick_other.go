//go:build !linux

package perf

import "time"

func newTicker(step time.Duration) (wait func() error, stop func(), err error) {
	t := time.NewTicker(step)
	return func() error { <-t.C; return nil }, t.Stop, nil
}
