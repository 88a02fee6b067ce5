package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/time/rate"
)

// The limits of a replicated cloud volume.
const (
	deviceLatency        = 3 * time.Millisecond
	deviceBytesPerSecond = 250 << 20
	deviceRequestBytes   = 256 << 10
	deviceBytes          = 8 << 30
)

// slowDevice is a FUSE file in memory. Its reads and writes share one queue.
type slowDevice struct {
	fs.Inode
	data      []byte
	bandwidth *rate.Limiter
}

// serveSlowDevice mounts a directory with the file deviceName, prints a line, and serves it until standard input ends.
func serveSlowDevice(dir string) error {
	data, err := syscall.Mmap(-1, 0, deviceBytes, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
	if err != nil {
		return err
	}
	device, root := &slowDevice{data: data, bandwidth: rate.NewLimiter(deviceBytesPerSecond, 4*deviceRequestBytes)}, &fs.Inode{}
	_, err = fs.Mount(dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, MaxWrite: deviceRequestBytes, MaxBackground: 128,
			ExtraCapabilities: fuse.CAP_ASYNC_DIO},
		OnAdd: func(ctx context.Context) {
			root.AddChild(deviceName, root.NewPersistentInode(ctx, device, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
	return syscall.Unmount(dir, syscall.MNT_DETACH)
}

func (*slowDevice) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, deviceBytes
	return fs.OK
}

func (*slowDevice) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_PARALLEL_DIRECT_WRITES, fs.OK
}

// Fsync has nothing to do, as the device has no write cache.
func (*slowDevice) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return fs.OK }

func (d *slowDevice) Read(_ context.Context, _ fs.FileHandle, p []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	d.delay(len(p))
	return fuse.ReadResultData(p[:copy(p, d.data[off:])]), fs.OK
}

func (d *slowDevice) Write(_ context.Context, _ fs.FileHandle, p []byte, off int64) (uint32, syscall.Errno) {
	d.delay(len(p))
	return uint32(copy(d.data[off:], p)), fs.OK
}

func (d *slowDevice) delay(bytes int) {
	time.Sleep(deviceLatency + d.bandwidth.ReserveN(time.Now(), bytes).Delay())
}
