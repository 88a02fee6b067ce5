package cert

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

const (
	day = 24 * time.Hour
	// authorityDays and certificateDays are how long new certificates are valid.
	authorityDays   = 3650
	certificateDays = 365
)

// certificate holds the flags of the commands that make certificates.
type certificate struct {
	cli.Shell
	dir       string
	out       string
	hosts     []string
	uri       string
	days      int
	overwrite bool
}

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "cert",
		Short: "Create a CA and certificates for TLS and mutual TLS",
		Long: "cert creates a CA, and certificates that it signs. `troupe serve --tls DIR` uses them for all listeners and\n" +
			"between nodes. Keep ca.key secret, and away from the nodes: it can sign certificates of nodes.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(authorityCommand(s), nodeCommand(s), clientCommand(s))
	return c
}

func (k *certificate) declare(c *cobra.Command, days int) {
	f := c.Flags()
	f.StringVar(&k.dir, "dir", "tls", "`directory` of the CA")
	f.IntVar(&k.days, "days", days, "how many `days` it is valid")
	f.BoolVar(&k.overwrite, "overwrite", false, "replace an existing key")
}

func authorityCommand(s cli.Shell) *cobra.Command {
	k := certificate{Shell: s}
	c := &cobra.Command{
		Use:   "ca",
		Short: "Create a CA, which signs the certificates of a cluster's nodes and clients",
		Args:  cli.Arguments(cobra.NoArgs),
		RunE:  func(*cobra.Command, []string) error { return k.makeAuthority() },
	}
	k.declare(c, authorityDays)
	return c
}

func (k *certificate) makeAuthority() error {
	valid, err := k.valid()
	if err != nil {
		return err
	}
	a, key, err := certificates.NewAuthority("Troupe CA", time.Now(), valid)
	if err != nil {
		return err
	}
	return k.write(k.dir, certificates.AuthorityFile, a.PEM, certificates.AuthorityKeyFile, key)
}

func nodeCommand(s cli.Shell) *cobra.Command {
	k := certificate{Shell: s}
	c := &cobra.Command{
		Use:   "node",
		Short: "Create the certificate of a node, or one for several",
		Long: "node creates a certificate for this machine: localhost, the machine's name and its addresses. Add others with --host,\n" +
			"such as a name that clients use, or the names of other machines that will have the same certificate. A running node\n" +
			"uses a replaced certificate within seconds, without a restart.",
		Args: cli.Arguments(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error { return k.makeNode() },
	}
	k.declare(c, certificateDays)
	c.Flags().StringSliceVar(&k.hosts, "host", nil, "another `name or address` at which the node is reached; repeat for more")
	c.Flags().StringVar(&k.uri, "uri", certificates.NodeRole,
		"the `URI` that marks the certificate of a node; under a CA with name constraints, use "+certificates.NodeRoleWithHost)
	c.Flags().StringVar(&k.out, "out", "", "`directory` for the node's files (default: that of the CA)")
	return c
}

func (k *certificate) makeNode() error {
	if k.uri != certificates.NodeRole && k.uri != certificates.NodeRoleWithHost {
		return cli.Misusef("invalid --uri: got %q, want %s or %s", k.uri, certificates.NodeRole, certificates.NodeRoleWithHost)
	}
	for i, host := range k.hosts {
		if k.hosts[i] = strings.Trim(host, "[]"); net.ParseIP(k.hosts[i]) == nil && !isHostName(k.hosts[i]) {
			return cli.Misusef("host %q is neither a name nor an address; give it without a port", k.hosts[i])
		}
	}
	a, valid, err := k.openAuthority()
	if err != nil {
		return err
	}
	// Nobody asked for this machine's names, so those that the authority may not sign are left out.
	hosts := slices.DeleteFunc(ownHosts(), func(host string) bool {
		return a.CheckNames(certificates.Subject{Hosts: []string{host}}, time.Now()) != nil
	})
	for _, host := range k.hosts {
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	subject := certificates.Subject{Name: "node", Hosts: hosts, Node: true, Role: k.uri, Valid: valid}
	if err := a.CheckNames(subject, time.Now()); err != nil {
		return err
	}
	text, key, err := a.Issue(subject, time.Now())
	if err != nil {
		return err
	}
	if k.out == "" {
		k.out = k.dir
	}
	if err := k.write(k.out, certificates.NodeFile, text, certificates.NodeKeyFile, key); err != nil {
		return err
	}
	fmt.Fprintf(k.Shell.Out, "it is valid for %s\n", strings.Join(hosts, ", "))
	if filepath.Clean(k.out) == filepath.Clean(k.dir) {
		return nil
	}
	return trustAuthority(filepath.Join(k.out, certificates.AuthorityFile), a)
}

// trustAuthority writes the authority's certificate to a node's file, unless the file has it already. While a cluster gets another
// authority, the file also has the previous one, which the certificates of other nodes still need. Afterwards, the CA's own file
// may still have the previous one, which must not return to the node.
func trustAuthority(path string, a *certificates.Authority) error {
	trusted, err := os.ReadFile(path)
	if err == nil && a.IsIn(trusted) {
		return nil
	}
	return os.WriteFile(path, a.PEM, 0o644)
}

func clientCommand(s cli.Shell) *cobra.Command {
	k := certificate{Shell: s}
	c := &cobra.Command{
		Use:   "client NAME",
		Short: "Create a client certificate for mutual TLS, with the user name NAME",
		Long: "client writes a certificate and its key to the file NAME.pem. With it a client authenticates, but can't join the " +
			"cluster as a node.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error { return k.makeClient(args[0]) },
	}
	k.declare(c, certificateDays)
	return c
}

func (k *certificate) makeClient(name string) error {
	file := name + ".pem"
	if name == "" || strings.HasPrefix(name, ".") || strings.ContainsAny(name, `/\`) || cli.Printable(name, "") != name ||
		file == certificates.AuthorityFile || file == certificates.NodeFile {
		return cli.Misusef("invalid client name %q: it must be the name of a new file", name)
	}
	a, valid, err := k.openAuthority()
	if err != nil {
		return err
	}
	text, key, err := a.Issue(certificates.Subject{Name: name, Valid: valid}, time.Now())
	if err != nil {
		return err
	}
	return k.write(k.dir, "", nil, file, append(text, key...))
}

// openAuthority returns the authority that signs, and how long the certificate is to be valid.
func (k *certificate) openAuthority() (a *certificates.Authority, valid time.Duration, err error) {
	if valid, err = k.valid(); err != nil {
		return nil, 0, err
	}
	a, err = certificates.OpenAuthority(k.dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; create a CA with `troupe cert ca --dir %s`", err, k.dir)
	}
	return a, valid, err
}

func (k *certificate) valid() (time.Duration, error) {
	if k.days < 1 || k.days > 100*365 {
		return 0, cli.Misusef("days %d: want a number from 1 to 36500", k.days)
	}
	return time.Duration(k.days) * day, nil
}

// write writes a certificate and its key into a directory. text is nil if the key's file has both.
func (k *certificate) write(dir, textFile string, text []byte, keyFile string, key []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	path := ""
	if text != nil {
		path = filepath.Join(dir, textFile)
	}
	err := certificates.WriteFiles(path, text, filepath.Join(dir, keyFile), key, k.overwrite)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w; --overwrite replaces it, and the old key is lost", err)
	}
	if err != nil {
		return err
	}
	if path != "" {
		fmt.Fprintln(k.Shell.Out, path)
	}
	fmt.Fprintln(k.Shell.Out, filepath.Join(dir, keyFile))
	return nil
}

// ownHosts returns the names and addresses at which this machine can be reached.
func ownHosts() []string {
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	if name, err := os.Hostname(); err == nil && isHostName(name) && name != "localhost" {
		hosts = append(hosts, name)
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return hosts
	}
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	return hosts
}

// isHostName reports whether text can be a DNS name, perhaps with a wildcard.
func isHostName(text string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	text = strings.TrimPrefix(text, "*.")
	return text != "" && len(text) <= 253 && strings.Trim(text, letters) == "" && !strings.Contains(text, "..")
}

// MakeForNodes creates a CA in dir, and a certificate for the nodes of this machine. It replaces what is there, and prints nothing.
func MakeForNodes(dir string) error {
	quiet := cli.Shell{Out: io.Discard}
	authority := certificate{Shell: quiet, dir: dir, days: authorityDays, overwrite: true}
	if err := authority.makeAuthority(); err != nil {
		return fmt.Errorf("creating a CA: %w", err)
	}
	nodes := certificate{Shell: quiet, dir: dir, uri: certificates.NodeRole, days: authorityDays, overwrite: true}
	if err := nodes.makeNode(); err != nil {
		return fmt.Errorf("creating the certificate of the nodes: %w", err)
	}
	return nil
}
