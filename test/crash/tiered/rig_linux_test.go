//go:build e2e

package tiered

import (
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

var endpoint = flag.String("tiered.endpoint", "", "URL of a running S3 server to use in place of MinIO")

const (
	bucket, keyID, secret = "troupe", "troupe", "troupe-test-secret"
	hangAfter             = 4 * time.Minute
)

// keys is the whole environment of nodes and commands, so that they find no other credentials.
var keys = []string{"AWS_ACCESS_KEY_ID=" + keyID, "AWS_SECRET_ACCESS_KEY=" + secret}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// daemon is a server that can be killed and started again.
type daemon struct {
	*process.Child
	args, env []string
}

func startDaemon(t *testing.T, env []string, args ...string) *daemon {
	d := &daemon{process.New(t, fmt.Sprint(args)), args, env}
	d.start(t)
	return d
}

func (d *daemon) start(t *testing.T) {
	cmd := exec.Command(d.args[0], d.args[1:]...)
	cmd.Env, cmd.SysProcAttr = d.env, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, d.Start(cmd))
}

// startStore returns the value of --object-store, and the server unless it was already running.
func startStore(t *testing.T) (location string, server []*daemon) {
	long.Test(t)
	const prefix = "s3://" + bucket + "/tests?endpoint="
	if *endpoint != "" {
		return prefix + *endpoint, nil
	}
	long.NeedCommands(t, "minio")
	at, dir := ports.Free(t, 2), t.TempDir()
	p := startDaemon(t, []string{"HOME=" + dir, "MINIO_ROOT_USER=" + keyID, "MINIO_ROOT_PASSWORD=" + secret, "MINIO_UPDATE=off",
		"MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off"},
		"minio", "server", "--quiet", "--address", at[0], "--console-address", at[1], dir+"/data")
	client, err := minio.New(at[0], &minio.Options{Creds: credentials.NewStaticV4(keyID, secret, ""), Region: "us-east-1", MaxRetries: 1})
	must(t, err)
	poll.NoError(t, func() error { return client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}) })
	return prefix + "http://" + at[0], []*daemon{p}
}

// smallDisk mounts a file system of diskBytes.
func smallDisk(t *testing.T) string {
	dir := t.TempDir()
	if err := syscall.Mount("none", dir, "tmpfs", 0, fmt.Sprint("size=", diskBytes)); err != nil {
		long.Missing(t, fmt.Errorf("mounting a small file system needs root: %w", err))
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// cluster has a node for each of some directories.
type cluster struct {
	nodes       []*daemon
	kafka, http []string
}

func startCluster(t *testing.T, store string, dirs ...string) *cluster {
	return startClusterWith(t, []string{"--object-store", store}, dirs...)
}

func startClusterWith(t *testing.T, flags []string, dirs ...string) *cluster {
	c, peers := &cluster{kafka: ports.Free(t, len(dirs)), http: ports.Free(t, len(dirs))}, ports.Free(t, len(dirs))
	for i, dir := range dirs {
		args := []string{program.Troupe(t), "serve", "--node-id", fmt.Sprint(i + 1), "--data", dir,
			"--kafka", c.kafka[i], "--http", c.http[i], "--peer", peers[i], "--seeds", strings.Join(peers, ","), "--nats", "off",
			"--nats-routes", "off", "--set", "log.retention.check.interval.ms=100"}
		c.nodes = append(c.nodes, startDaemon(t, keys, append(args, flags...)...))
	}
	return c
}

// command runs troupe, and returns an error unless its output has the wanted text.
func command(t *testing.T, env []string, line, want string) error {
	cmd := exec.CommandContext(t.Context(), program.Troupe(t), strings.Fields(line)...)
	cmd.Env = env
	if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
		return fmt.Errorf("troupe %s: got %s (%v), want %q", line, out, err, want)
	}
	return nil
}

func (c *cluster) command(t *testing.T, line, want string) error {
	return command(t, []string{"TROUPE_BOOTSTRAP=" + strings.Join(c.kafka, ","), "TROUPE_OPERATOR=" + c.http[0]}, line, want)
}
