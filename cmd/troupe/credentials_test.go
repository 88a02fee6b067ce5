package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
)

// unconnected are the commands that connect to no cluster or only to its probes, or the beginnings of their names.
var unconnected = []string{
	"serve", "local", "config", "cert ", "log dump", "log repair", "sim ", "version", "help", "completion ", "cluster check",
	"storage check", "storage move", "storage points",
	"registry ", // other names for the commands of `schema`
}

// commandLines completes the command lines of the commands that connect and need more than their name.
var commandLines = map[string]string{
	"token create": "--out DIR/token", // by default it writes into the source tree, which other tests build meanwhile
	"import":       "--from localhost:1", "storage adopt": "--yes",
	"acl add": "bob read --topic orders", "acl remove": "bob", "acl test": "bob read --topic orders",
	"cluster decommission": "1", "cluster drain": "1", "cluster undrain": "1", "cluster move": "orders:0 --to 1",
	"cluster recover": "--unsafe --yes", "consume": "orders", "group delete": "billing", "group describe": "billing",
	"group reset": "billing --topic orders --to start", "group why": "billing", "log verify": "", "partition describe": "orders:0",
	"partition elect": "--all", "partition recover": "orders:0 --unsafe --node 1 --yes", "produce": "orders",
	"quota remove": "user:bob producer_byte_rate", "quota set": "user:bob producer_byte_rate=1", "token end": "t", "token renew": "t",
	"topic alter": "orders --set retention.ms=1", "topic backup": "orders --to DIR/another", "topic create": "orders",
	"topic delete": "orders", "topic describe": "orders", "topic fork": "orders new", "topic restore": "DIR/backup",
	"schema check": "orders-value DIR/order.avsc", "schema register": "orders-value DIR/order.avsc", "schema get": "orders-value",
	"schema compatibility set": "orders-value --level NONE", "schema delete": "orders-value", "schema references": "orders-value",
	"migrate plan": "--from localhost:1", "migrate move": "shop --from localhost:1", "migrate back": "shop --from localhost:1",
	"link create": "dr --from localhost:1", "link delete": "dr", "link failover": "dr", "link pause": "dr", "link resume": "dr",
	"link rotate": "dr --from-config DIR/client.properties",
	"link status": "dr", "link failback": "dr --source-operator localhost:1", "link switchover": "dr --source-operator localhost:1",
	"topic produce": "orders", "topic consume": "orders", "topic delayed": "orders", "lookup": "orders k",
	"group alter": "billing --set share.ordering=key", "group configs": "billing", "group delete-offsets": "billing --topic orders",
	"group redrive": "billing", "storage restore": "orders", "streams reset": "earnings --to start",
	"txn abort": "mover", "txn describe": "mover", "txn why": "mover", "user add": "bob", "user password": "bob", "user remove": "bob",
	"queue create": "jobs", "queue delete": "jobs", "queue describe": "jobs", "queue purge": "jobs", "queue redrive": "jobs",
	"bounds set":    "shop. partitions=1",
	"bounds remove": "shop.", "topic delete-records": "orders --before end",
	"user import": "../../gateway/mirror/kraft/testdata",
}

// commands returns all commands that do something, by their names without the program's.
func commands(c *cobra.Command, name string, all map[string]*cobra.Command) map[string]*cobra.Command {
	if !c.HasSubCommands() {
		all[name] = c
	}
	for _, sub := range c.Commands() {
		commands(sub, strings.TrimSpace(name+" "+sub.Name()), all)
	}
	return all
}

func connects(name string) bool {
	return !slices.ContainsFunc(unconnected, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Each command uses TLS and logs in: a secure cluster refuses all of them because of the wrong password.
func TestEveryCommandThatConnectsLogsIn(t *testing.T) {
	long.Test(t)
	t.Parallel()
	all := commands(rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }}), "", map[string]*cobra.Command{})
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !connects(name) })
	if len(names) < 50 {
		t.Fatalf("got %d commands that connect, want at least 50", len(names))
	}
	for _, name := range names {
		for _, flag := range cli.CredentialFlags {
			if all[name].Flags().Lookup(flag) == nil {
				t.Errorf("troupe %s has no --%s: add remoteFlags or operatorFlags, or name it in unconnected", name, flag)
			}
		}
	}
	// After ten wrong passwords a node pauses for each, so there are several nodes.
	for part := range slices.Chunk(names, (len(names)+2)/3) {
		t.Run("from "+part[0], func(t *testing.T) {
			t.Parallel()
			expectRejectedPasswords(t, part)
		})
	}
}

func expectRejectedPasswords(t *testing.T, names []string) {
	dir, port := filepath.Join(t.TempDir(), "data"), freePort(t)
	localTown(t, "--secure", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(port)).until("ready bootstrap=")
	for _, line := range []string{"topic create orders", "topic backup orders --to " + dir + "/backup"} {
		line += " --client-config " + dir + "/client.properties"
		if out := runShell(t, nil, "", strings.Fields(line)...); strings.Contains(out, "exit") {
			t.Fatalf("troupe %s: %s", line, out)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "order.avsc"), []byte(`"string"`), 0o600); err != nil {
		t.Fatal(err)
	}
	l := localPorts{port}
	env := map[string]string{
		"TROUPE_BOOTSTRAP": l.address(1, 0), "TROUPE_OPERATOR": l.address(1, cli.HTTPPort), "TROUPE_USER": "ann",
		"TROUPE_PASSWORD":     "wrong",
		"TROUPE_NEW_PASSWORD": "new", "TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem"),
	}
	for _, name := range names {
		line := name + " " + strings.ReplaceAll(commandLines[name], "DIR", dir)
		if out := runShell(t, env, "", strings.Fields(line)...); !strings.Contains(out, "rejected the credentials of user ann") {
			t.Errorf("troupe %s: got %s, want the refusal of its login", line, out)
		}
	}
}

// Other users of a machine see the arguments of its processes.
func TestNoFlagTakesASecret(t *testing.T) {
	for name, c := range commands(rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }}), "",
		map[string]*cobra.Command{}) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			secret := slices.ContainsFunc([]string{"password", "secret", "token", "key"}, func(word string) bool {
				return strings.Contains(f.Name, word)
			})
			if kind, _ := pflag.UnquoteUsage(f); secret && !strings.EqualFold(kind, "file") && !slices.Contains(notSecret, f.Name) {
				t.Errorf("troupe %s --%s takes %s, want a file", name, f.Name, kind)
			}
		})
	}
}

// notSecret are the flags whose names only sound like a secret.
var notSecret = []string{
	"key", "key-separator", "key-schema", "key-message", "schema-key-id", "schema-key-type", "delegation-token", "token-owner",
	"if-key-absent", "if-key-offset", "key-encoding", "keep-tokens",
}
