//go:build !linux

package doctor

// ThisMachine describes only machines with Linux.
func ThisMachine() Machine { return Machine{} }

// FileSystem knows only the file systems of Linux.
func FileSystem(string) string { return "" }

// MeasureReceiveBuffers measures only on Linux.
func MeasureReceiveBuffers([]string) ReceiveBuffers { return ReceiveBuffers{} }
