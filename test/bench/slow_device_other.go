//go:build !linux

package main

import "errors"

func serveSlowDevice(string) error { return errors.ErrUnsupported }
