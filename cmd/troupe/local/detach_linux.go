package local

import (
	"os/exec"
	"syscall"
)

// detach protects the node from a terminal's interrupt, as only local stops it, and makes the kernel end the node if
// local is killed.
func detach(c *exec.Cmd) {
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
