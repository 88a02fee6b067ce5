//go:build !linux

package local

import (
	"os/exec"
	"syscall"
)

// detach protects the node from a terminal's interrupt, as only local stops it.
func detach(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
