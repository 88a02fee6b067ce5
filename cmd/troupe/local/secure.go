package local

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cert"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/serve"
)

// A secure local cluster has its certificates, its first user and the properties for clients below its data directory. They
// are made by the first start.

const localAdmin = "admin"

func (l *local) tlsDir() string           { return filepath.Join(l.data, "tls") }
func (l *local) usersFile() string        { return filepath.Join(l.data, "users") }
func (l *local) clientProperties() string { return filepath.Join(l.data, "client.properties") }

// secureNodes makes the files.
func (l *local) secureNodes() error {
	_, err := os.Stat(l.usersFile())
	if errors.Is(err, fs.ErrNotExist) {
		err = l.makeIdentities()
	}
	if err != nil {
		return err
	}
	return l.writeClientProperties()
}

func (l *local) makeIdentities() error {
	if _, err := os.Stat(filepath.Join(l.data, "node1")); err == nil {
		return fmt.Errorf("%s has a cluster that was started without --secure: choose another directory with --data", l.data)
	}
	if _, err := os.Stat(filepath.Join(l.tlsDir(), "ca.key")); err == nil {
		return fmt.Errorf("%s has a CA, which --secure would replace: remove it, or choose another directory with --data", l.tlsDir())
	}
	if err := cert.MakeForNodes(l.tlsDir()); err != nil {
		return err
	}
	return os.WriteFile(l.usersFile(), fmt.Appendf(nil, "%s:%s\n", localAdmin, rand.Text()), 0o600)
}

// writeClientProperties writes the file with which Kafka clients and commands log in.
func (l *local) writeClientProperties() error {
	text, err := input.ReadTextFile(l.usersFile())
	if err != nil {
		return err
	}
	users, err := serve.ParseUsers(text)
	if err != nil {
		return fmt.Errorf("%s, %w", l.usersFile(), err)
	}
	authority, err := filepath.Abs(filepath.Join(l.tlsDir(), "ca.pem"))
	if err != nil {
		return err
	}
	return os.WriteFile(l.clientProperties(), fmt.Appendf(nil, "bootstrap.servers=%s\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";\n"+
		"ssl.truststore.type=PEM\nssl.truststore.location=%s\n",
		strings.Join(l.bootstrap(), ","), users[0].Name, users[0].Password, strings.ReplaceAll(authority, `\`, `\\`)), 0o600)
}

// secureArguments are the arguments of a secure node.
func (l *local) secureArguments() []string {
	return []string{"--tls", l.tlsDir(), "--http-tls", l.httpTLS, "--users", l.usersFile(), "--super-users", localAdmin}
}

// showLogin prints the commands that connect to a secure cluster.
func (l *local) showLogin() {
	if !l.secure {
		return
	}
	file := cli.ShellWord(l.clientProperties())
	fmt.Fprintf(l.out, "To connect as the administrator, give %s to commands and to Kafka clients:\n"+
		"  troupe topic list --client-config %s\n"+
		"  troupe user add ann --client-config %s\n"+
		"  troupe acl add ann read,write --topic orders --client-config %s\n", file, file, file, file)
}
