package figures

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// CPUSeconds returns the CPU time that processes have used so far, user and system.
func CPUSeconds(cmds ...*exec.Cmd) (total float64) {
	for _, cmd := range cmds {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid))
		if err != nil {
			continue
		}
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		user, _ := strconv.ParseFloat(fields[11], 64)
		system, _ := strconv.ParseFloat(fields[12], 64)
		total += (user + system) / 100 // USER_HZ
	}
	return total
}

// StolenSeconds returns for how long a virtual machine's processors had work so far, and its host did not run them.
func StolenSeconds() float64 {
	text, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(text), "\n") // cpu USER NICE SYSTEM IDLE IOWAIT IRQ SOFTIRQ STEAL …
	fields := strings.Fields(line)
	if len(fields) < 9 {
		return 0
	}
	stolen, _ := strconv.ParseFloat(fields[8], 64)
	return stolen / 100 // USER_HZ
}

// DiskWrites returns how many writes and flushes the machine's disks have completed so far, for all processes.
func DiskWrites() float64 { return diskCounter(4) }

// DiskBusySeconds returns for how long the machine's disks have had requests in flight so far, discards included.
func DiskBusySeconds() float64 { return diskCounter(9) / 1000 }

// diskCounter sums a field of Linux's block layer statistics, counted from 0.
func diskCounter(field int) (total float64) {
	disks, _ := filepath.Glob("/sys/block/*/device") // a volume on top of a disk has none, and would count its requests again
	for _, device := range disks {
		text, _ := os.ReadFile(filepath.Join(filepath.Dir(device), "stat"))
		if fields := strings.Fields(string(text)); len(fields) > field {
			value, _ := strconv.ParseFloat(fields[field], 64)
			total += value
		}
	}
	return total
}

// ResidentMiB returns the sum of the processes' resident set sizes.
func ResidentMiB(cmds ...*exec.Cmd) (total float64) {
	for _, cmd := range cmds {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", cmd.Process.Pid))
		if err != nil {
			continue
		}
		pages, _ := strconv.ParseFloat(strings.Fields(string(text))[1], 64)
		total += pages * float64(os.Getpagesize()) / (1 << 20)
	}
	return total
}

// AnonymousMiB is ResidentMiB without the pages of binaries, whose number depends on how these got into the page cache.
func AnonymousMiB(cmds ...*exec.Cmd) float64 { return sumOf(files("status", cmds), "RssAnon:") / 1024 }

// PeakMiB returns the sum of the processes' greatest resident set sizes since they were started.
func PeakMiB(cmds ...*exec.Cmd) float64 { return sumOf(files("status", cmds), "VmHWM:") / 1024 }

// DiskMiB returns how much processes have read from the disk so far, and how much they have written to files.
func DiskMiB(cmds ...*exec.Cmd) (read, written float64) {
	all := files("io", cmds)
	return sumOf(all, "read_bytes:") / (1 << 20), sumOf(all, "write_bytes:") / (1 << 20)
}

// files returns the paths of a file that /proc has for each process.
func files(name string, cmds []*exec.Cmd) (all []string) {
	for _, cmd := range cmds {
		all = append(all, fmt.Sprintf("/proc/%d/%s", cmd.Process.Pid, name))
	}
	return all
}

// sumOf returns the sum of the values that follow a name in files of /proc.
func sumOf(files []string, name string) (sum float64) {
	for _, file := range files {
		text, _ := os.ReadFile(file) // a thread may have ended
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 1 && f[0] == name {
				value, _ := strconv.ParseFloat(f[1], 64)
				sum += value
			}
		}
	}
	return sum
}
