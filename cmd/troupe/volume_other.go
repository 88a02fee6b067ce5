//go:build !linux

package main

// volumeWarning knows only the file systems of Linux.
func volumeWarning(string) string { return "" }
