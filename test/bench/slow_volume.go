package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	// deviceVariable makes this program serve a slow device in the directory that it names.
	deviceVariable = "TROUPE_BENCH_SLOW_DEVICE"
	deviceName     = "device"
)

// actAsSlowDevice does not return in the process that mountSlowVolume starts. In the benchmark's own process, the device would wait
// for the clients' goroutines.
func actAsSlowDevice() {
	dir, is := os.LookupEnv(deviceVariable)
	if !is {
		return
	}
	err := serveSlowDevice(dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, "serving the slow device:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// checkSlowVolume returns why this machine can't mount a slow volume, or nil.
func checkSlowVolume() error {
	if os.Geteuid() != 0 {
		return errors.New("it needs root")
	}
	_, fuse := os.Stat("/dev/fuse")
	_, loop := os.Stat("/dev/loop-control")
	return errors.Join(fuse, loop)
}

// slowVolume is ext4 on a slow device.
type slowVolume struct {
	dir string
	// undo has a function for each step of the mount that was done.
	undo []func() error
}

// mountSlowVolume mounts a volume in the empty directory parent. The caller unmounts it, also after an error.
func mountSlowVolume(parent string) (*slowVolume, error) {
	v, deviceDir := &slowVolume{dir: filepath.Join(parent, "volume")}, filepath.Join(parent, "fuse")
	err := errors.Join(os.Mkdir(v.dir, 0o750), os.Mkdir(deviceDir, 0o750))
	if err == nil {
		err = v.startDevice(deviceDir)
	}
	if err != nil {
		return v, err
	}
	loop, err := output("losetup", "--find", "--show", "--direct-io=on", filepath.Join(deviceDir, deviceName))
	if err != nil {
		return v, err
	}
	v.undoWith("losetup", "--detach", loop)
	// The device is zeroed, so nothing needs to be initialized. It has no write cache, so it needs no flushes.
	_, err = output("mkfs.ext4", "-q", "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", loop)
	if err == nil {
		_, err = output("mount", "-o", "noinit_itable,nobarrier", loop, v.dir)
	}
	if err == nil {
		v.undoWith("umount", v.dir)
	}
	return v, err
}

func (v *slowVolume) startDevice(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self)
	cmd.Env, cmd.Stderr = append(os.Environ(), deviceVariable+"="+dir), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after Ctrl-C it must still serve the unmount
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	v.undo = append(v.undo, func() error { return errors.Join(in.Close(), cmd.Wait()) })
	if !bufio.NewScanner(out).Scan() {
		return errors.New("the process of the slow device has exited")
	}
	return nil
}

func (v *slowVolume) undoWith(command ...string) {
	v.undo = append(v.undo, func() error {
		_, err := output(command...)
		return err
	})
}

func (v *slowVolume) unmount() (err error) {
	for _, undo := range slices.Backward(v.undo) {
		err = errors.Join(err, undo())
	}
	return err
}

func output(command ...string) (string, error) {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%v: %w: %s", command, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
