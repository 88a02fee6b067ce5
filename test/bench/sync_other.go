//go:build !linux

package main

import (
	"errors"
	"os"
)

// syncData makes a file's bytes durable.
func syncData(f *os.File) error { return f.Sync() }

func allocate(*os.File, int64) error { return nil }

func syncAll() {}

func dropCached(string) error { return errors.ErrUnsupported }
