//go:build !linux

package serve

func RaiseTimerSlack() {}
