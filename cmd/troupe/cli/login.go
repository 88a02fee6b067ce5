package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/client"
)

// Credentials are the flags that say who runs a command, and which nodes it trusts. Each is also an environment variable.
// Passwords are never arguments, since other users of the machine can read these.
type Credentials struct {
	user, passwordFile, tokenFile string
	authorities, certificate, key string
	Config                        string

	Shell    Shell
	Flags    *pflag.FlagSet
	Resolved *Access // nil before the first use; a command asks for a password only once
}

// PasswordVariable is the environment variable that holds the password itself.
const PasswordVariable = "TROUPE_PASSWORD"

// CredentialFlags are the names of the flags.
var CredentialFlags = []string{"user", "password-file", "token-file", "tls-ca", "tls-cert", "tls-key", "client-config"}

func (s Shell) credentialFlags(c *cobra.Command, l *Credentials) {
	l.Shell, l.Flags = s, c.Flags()
	add := func(value *string, name, usage string) {
		def, _ := s.Lookup(Variable(name))
		l.Flags.StringVar(value, name, strings.TrimSpace(def), usage+" ("+Variable(name)+")")
	}
	add(&l.user, "user", "the `NAME` of the user for SASL authentication")
	add(&l.passwordFile, "password-file",
		"`FILE` with the password; without it, the password is that of TROUPE_PASSWORD, or is prompted for")
	add(&l.tokenFile, "token-file", "`FILE` with a JSON Web Token (JWT) for authentication")
	add(&l.authorities, "tls-ca",
		"use TLS, and trust the CA certificates in this `FILE`; system trusts the CAs of this machine")
	add(&l.certificate, "tls-cert", "`FILE` with a client certificate for mutual TLS, and with its key if there is no --tls-key")
	add(&l.key, "tls-key", "`FILE` with the key of --tls-cert")
	add(&l.Config, "client-config",
		"`FILE` with the properties of a Kafka client, such as bootstrap.servers and sasl.jaas.config; flags override it")
}

// Access is what the credentials amount to.
type Access struct {
	Bootstrap      string      // from a file of properties
	TLS            *tls.Config // nil: no TLS
	Authorities    string      // the file that tls trusts, or its text; "" for the authorities of this machine
	User, Password string
	delegated      bool // User and password are those of a delegation token
	mechanism      string
	TokenFile      string
	Records        clientconfig.Records
}

// Access resolves the flags, and asks for the password if that is missing.
func (l *Credentials) Access() (*Access, error) {
	if l.Resolved != nil {
		return l.Resolved, nil
	}
	a := &Access{}
	if l.Config != "" {
		c, err := clientconfig.Read(l.Config)
		if err != nil {
			return nil, misuse{err}
		}
		for _, warning := range c.Warnings {
			fmt.Fprintf(l.Shell.Err, "warning: %s: %s\n", l.Config, warning)
		}
		if err := a.Apply(c, l.Shell.Warn); err != nil {
			return nil, Misusef("%s: %w", l.Config, err)
		}
	}
	if err := l.applyTLS(a); err != nil {
		return nil, misuse{err}
	}
	if err := l.ApplyLogin(a); err != nil {
		return nil, misuse{err}
	}
	l.Resolved = a
	return a, nil
}

func (s Shell) Warn(err error) { PrintWarnings(s.Err, []string{err.Error()}) }

// Apply takes over the properties of a Kafka client.
func (a *Access) Apply(c *clientconfig.Config, warn func(error)) error {
	a.Bootstrap, a.mechanism, a.TokenFile = c.Bootstrap, c.Mechanism, c.TokenFile
	a.User, a.Password, a.delegated = c.User, c.Password, c.Delegated
	a.Records = c.Records
	if !c.TLS {
		return nil
	}
	var err error
	a.Authorities = c.Authorities
	a.TLS, err = certificates.NewTLSWithWarnings(c.Authorities, c.Certificate, c.Key, warn)
	if err == nil && c.AnyName {
		certificates.AcceptAnyName(a.TLS)
	}
	return err
}

// applyTLS overrides the CA certificates and the client certificate separately, so that giving one does not remove the file's other one.
func (l *Credentials) applyTLS(a *Access) error {
	if l.authorities == "" && l.certificate == "" {
		if l.key != "" {
			return errors.New("--tls-key needs --tls-cert, the certificate that belongs to the key")
		}
		return nil
	}
	if l.authorities == "system" {
		a.Authorities = ""
	} else if l.authorities != "" {
		a.Authorities = l.authorities
	}
	config, err := certificates.NewTLSWithWarnings(a.Authorities, l.certificate, l.key, l.Shell.Warn)
	if err != nil {
		return input.HideSecretName(err, l.key, "of --tls-key")
	}
	if l.certificate == "" && a.TLS != nil {
		config.Certificates = a.TLS.Certificates
	}
	a.TLS = config
	return nil
}

func (l *Credentials) ApplyLogin(a *Access) error {
	user, token := l.user, l.tokenFile
	if user != "" && token != "" { // a flag overrides a variable
		switch given := [2]bool{l.Flags.Changed("user"), l.Flags.Changed("token-file")}; given {
		case [2]bool{true, false}:
			token = ""
		case [2]bool{false, true}:
			user = ""
		default:
			return errors.New("--user and --token-file are different credentials: give one of them")
		}
	}
	if token != "" {
		a.User, a.Password, a.TokenFile = "", "", token
		return nil
	}
	if user != "" {
		a.User, a.Password, a.TokenFile, a.delegated = user, "", "", false
	}
	if a.User == "" || a.Password != "" {
		return nil
	}
	var err error
	a.Password, err = l.Shell.Password(l.passwordFile, PasswordVariable, "--password-file", "Password of "+a.User)
	return err
}

// Options returns the options for connections over Kafka's protocol or NATS.
func (a *Access) Options() []client.Option {
	var opts []client.Option
	if a.TLS != nil {
		opts = append(opts, client.WithTLS(a.TLS))
	}
	switch {
	case a.TokenFile != "":
		return append(opts, client.WithToken(func(context.Context) (string, error) { return ReadSecret(a.TokenFile) }))
	case a.User == "":
		return opts
	case a.delegated:
		opts = append(opts, client.WithDelegationToken(a.User, a.Password))
	default:
		opts = append(opts, client.WithPassword(a.User, a.Password))
	}
	if a.mechanism != "" {
		opts = append(opts, client.WithMechanism(a.mechanism))
	}
	return opts
}

// URL returns the URL of an HTTP listener: with TLS if the credentials have it, unless the address names the protocol.
func (a *Access) URL(address string) string {
	switch {
	case strings.Contains(address, "://"):
		return strings.TrimSuffix(address, "/")
	case a.TLS != nil:
		return "https://" + address
	}
	return "http://" + address
}

func (a *Access) HTTPClient() *http.Client {
	if a.TLS == nil {
		return http.DefaultClient
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: a.TLS, DisableKeepAlives: true}}
}

// Authorize adds the login to a request by HTTP. It sends no secret to another machine without TLS.
func (a *Access) Authorize(q *http.Request) error {
	if a.User == "" && a.TokenFile == "" {
		return nil
	}
	if q.URL.Scheme != "https" && !IsLoopbackHost(q.URL.Hostname()) {
		return fmt.Errorf("%s would receive the password or token without encryption; give --tls-ca, or https:// in --operator", q.URL.Host)
	}
	if a.TokenFile == "" {
		q.SetBasicAuth(a.User, a.Password)
		return nil
	}
	token, err := ReadSecret(a.TokenFile)
	q.Header.Set("Authorization", "Bearer "+token)
	return err
}

// Password returns a password from a file, from a variable, or from the terminal.
func (s Shell) Password(file, variable, flag, prompt string) (string, error) {
	if file != "" {
		return ReadSecret(file)
	}
	if password, ok := s.Lookup(variable); ok && password != "" {
		return password, nil
	}
	terminal, isFile := s.Err.(*os.File)
	if !isFile || !isatty.IsTerminal(terminal.Fd()) {
		return "", fmt.Errorf("there is no password, and no terminal to prompt for it: give %s, or set %s", flag, variable)
	}
	// Standard input may be data, such as the records of produce.
	keyboard, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("prompting for the password: %w; give %s, or set %s", err, flag, variable)
	}
	defer keyboard.Close()
	fmt.Fprintf(keyboard, "%s: ", Printable(prompt, ""))
	password, err := term.ReadPassword(int(keyboard.Fd()))
	fmt.Fprintln(keyboard)
	if err == nil && len(password) == 0 {
		err = errors.New("it is empty")
	}
	if err != nil {
		return "", fmt.Errorf("prompting for the password: %w", err)
	}
	return string(password), nil
}

// ReadSecret reads a file with one line, such as a password.
func ReadSecret(file string) (string, error) {
	text, err := input.ReadTextFile(file)
	if err != nil {
		return "", input.HideSecretName(err, file, "with the password or token")
	}
	text = strings.TrimRight(text, "\n")
	if text == "" || strings.Contains(text, "\n") {
		return "", fmt.Errorf("%s: want one line with the password or token, and nothing else", file)
	}
	return text, nil
}

// IsLoopbackHost reports whether a host is this machine.
func IsLoopbackHost(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
