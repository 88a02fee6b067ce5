// Package kafka downloads Apache Kafka from Maven Central and runs it, or its Java clients, for comparisons and
// interoperability tests.
//
// Callers must stop the processes that they start. Only packages below test may import this one.
package kafka

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Version is the Kafka release that is downloaded.
const Version = "4.3.1"

// pom names the jars of the broker and its tools.
//
//go:embed pom.xml
var pom []byte

// Node is one combined broker and controller, with its addresses and data directory.
type Node struct {
	Port, ControllerPort, Dir string
	// Properties are additional lines for its server.properties.
	Properties string
}

// properties is a format string. Its arguments are the client port, the controller's port, the data directory, the
// node's number, the quorum's voters and their count.
const properties = `process.roles=broker,controller
node.id=%[4]d
controller.quorum.voters=%[5]s
listeners=PLAINTEXT://127.0.0.1:%[1]s,CONTROLLER://127.0.0.1:%[2]s
advertised.listeners=PLAINTEXT://127.0.0.1:%[1]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
controller.listener.names=CONTROLLER
log.dirs=%[3]s
num.partitions=4
num.network.threads=2
num.io.threads=4
offsets.topic.replication.factor=%[6]d
transaction.state.log.replication.factor=%[6]d
transaction.state.log.min.isr=1
log.cleaner.dedupe.buffer.size=16777216
log.segment.delete.delay.ms=0
`

// Jars returns a class path with the broker and its tools. Maven downloads them once into the user's cache directory.
func Jars(ctx context.Context) (string, error) { return download(ctx, "kafka-"+Version, pom) }

// Library is Jars for another library from Maven Central.
func Library(ctx context.Context, group, artifact, version string) (string, error) {
	return download(ctx, artifact+"-"+version, fmt.Appendf(nil, `<project><modelVersion>4.0.0</modelVersion><groupId>troupe</groupId>
<artifactId>library</artifactId><version>1</version><packaging>pom</packaging><dependencies><dependency><groupId>%s</groupId>
<artifactId>%s</artifactId><version>%s</version></dependency></dependencies></project>`, group, artifact, version))
}

// download returns a class path with the dependencies of a pom, which are kept in a directory of the cache.
func download(ctx context.Context, name string, pom []byte) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	jars := filepath.Join(cache, "troupe-test", name)
	classPath := filepath.Join(jars, "*")
	if _, err := os.Stat(filepath.Join(jars, "complete")); err == nil {
		return classPath, nil
	}
	lock, err := lockMaven(filepath.Dir(jars))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := os.Stat(filepath.Join(jars, "complete")); err == nil { // another test was first
		return classPath, nil
	}
	dir, err := os.MkdirTemp("", "kafka")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "pom.xml")
	if err := os.WriteFile(file, pom, 0o600); err != nil {
		return "", err
	}
	mvn := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", file, "dependency:copy-dependencies", "-DincludeScope=runtime",
		"-DoutputDirectory="+jars)
	if out, err := mvn.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetch the jars of %s with Maven: %w\n%s", name, err, out)
	}
	return classPath, os.WriteFile(filepath.Join(jars, "complete"), nil, 0o600)
}

// lockMaven waits for the downloads of other tests, since runs of Maven break each other's files. Closing the file releases the lock.
func lockMaven(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", dir, err), f.Close())
	}
	return f, nil
}

// Command returns a command that runs one of Kafka's Java programs.
func Command(ctx context.Context, classPath, class string, args ...string) *exec.Cmd {
	all := []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classPath, class}
	return exec.CommandContext(ctx, "java", append(all, args...)...)
}

// Broker formats dir and returns the command that runs one combined broker and controller on these ports.
func Broker(ctx context.Context, classPath, dir, port, controllerPort string) (*exec.Cmd, error) {
	all, err := Cluster(ctx, classPath, Node{Port: port, ControllerPort: controllerPort, Dir: dir})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// Cluster formats the nodes' directories and returns their commands in the same order. The nodes are numbered from 1.
func Cluster(ctx context.Context, classPath string, nodes ...Node) ([]*exec.Cmd, error) {
	var voters []string
	for i, n := range nodes {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%s", i+1, n.ControllerPort))
	}
	var all []*exec.Cmd
	for i, n := range nodes {
		config := filepath.Join(n.Dir, "server.properties")
		text := fmt.Sprintf(properties, n.Port, n.ControllerPort, filepath.Join(n.Dir, "data"), i+1, strings.Join(voters, ","), len(nodes))
		if err := os.WriteFile(config, []byte(text+n.Properties), 0o600); err != nil {
			return nil, err
		}
		format := Command(ctx, classPath, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c", config)
		if out, err := format.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("format Kafka's directory: %w\n%s", err, out)
		}
		all = append(all, exec.Command("java", "-Xms512m", "-Xmx512m", "-XX:+UseG1GC", "-Dkafka.logs.dir="+n.Dir, "-cp", classPath,
			"kafka.Kafka", config))
	}
	return all, nil
}
