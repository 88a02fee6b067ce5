package main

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

// credentials are the flags that say who runs a command, and which nodes it trusts. Each is also an environment variable.
// Passwords are never arguments, since other users of the machine can read these.
type credentials struct {
	user, passwordFile, tokenFile string
	authorities, certificate, key string
	config                        string

	shell    shell
	flags    *pflag.FlagSet
	resolved *access // nil before the first use; a command asks for a password only once
}

// passwordVariable is the environment variable that holds the password itself.
const passwordVariable = "TROUPE_PASSWORD"

// credentialFlags are the names of the flags.
var credentialFlags = []string{"user", "password-file", "token-file", "tls-ca", "tls-cert", "tls-key", "client-config"}

func (s shell) credentialFlags(c *cobra.Command, l *credentials) {
	l.shell, l.flags = s, c.Flags()
	add := func(value *string, name, usage string) {
		def, _ := s.lookup(variable(name))
		l.flags.StringVar(value, name, strings.TrimSpace(def), usage+" ("+variable(name)+")")
	}
	add(&l.user, "user", "the `NAME` of the user for SASL authentication")
	add(&l.passwordFile, "password-file", "`FILE` with the password; without it, the password is that of TROUPE_PASSWORD, or is prompted for")
	add(&l.tokenFile, "token-file", "`FILE` with a JSON Web Token (JWT) for authentication")
	add(&l.authorities, "tls-ca",
		"use TLS, and trust the CA certificates in this `FILE`; system trusts the CAs of this machine")
	add(&l.certificate, "tls-cert", "`FILE` with a client certificate for mutual TLS, and with its key if there is no --tls-key")
	add(&l.key, "tls-key", "`FILE` with the key of --tls-cert")
	add(&l.config, "client-config",
		"`FILE` with the properties of a Kafka client, such as bootstrap.servers and sasl.jaas.config; flags override it")
}

// access is what the credentials amount to.
type access struct {
	bootstrap      string      // from a file of properties
	tls            *tls.Config // nil: no TLS
	authorities    string      // the file that tls trusts, or its text; "" for the authorities of this machine
	user, password string
	delegated      bool // user and password are those of a delegation token
	mechanism      string
	tokenFile      string
	records        clientconfig.Records
}

// access resolves the flags, and asks for the password if that is missing.
func (l *credentials) access() (*access, error) {
	if l.resolved != nil {
		return l.resolved, nil
	}
	a := &access{}
	if l.config != "" {
		c, err := clientconfig.Read(l.config)
		if err != nil {
			return nil, misuse{err}
		}
		for _, warning := range c.Warnings {
			fmt.Fprintf(l.shell.err, "warning: %s: %s\n", l.config, warning)
		}
		if err := a.apply(c, l.shell.warn); err != nil {
			return nil, misusef("%s: %w", l.config, err)
		}
	}
	if err := l.applyTLS(a); err != nil {
		return nil, misuse{err}
	}
	if err := l.applyLogin(a); err != nil {
		return nil, misuse{err}
	}
	l.resolved = a
	return a, nil
}

func (s shell) warn(err error) { printWarnings(s.err, []string{err.Error()}) }

// apply takes over the properties of a Kafka client.
func (a *access) apply(c *clientconfig.Config, warn func(error)) error {
	a.bootstrap, a.mechanism, a.tokenFile = c.Bootstrap, c.Mechanism, c.TokenFile
	a.user, a.password, a.delegated = c.User, c.Password, c.Delegated
	a.records = c.Records
	if !c.TLS {
		return nil
	}
	var err error
	a.authorities = c.Authorities
	a.tls, err = certificates.NewTLSWithWarnings(c.Authorities, c.Certificate, c.Key, warn)
	if err == nil && c.AnyName {
		certificates.AcceptAnyName(a.tls)
	}
	return err
}

// applyTLS overrides the CA certificates and the client certificate separately, so that giving one does not remove the file's other one.
func (l *credentials) applyTLS(a *access) error {
	if l.authorities == "" && l.certificate == "" {
		if l.key != "" {
			return errors.New("--tls-key needs --tls-cert, the certificate that belongs to the key")
		}
		return nil
	}
	if l.authorities == "system" {
		a.authorities = ""
	} else if l.authorities != "" {
		a.authorities = l.authorities
	}
	config, err := certificates.NewTLSWithWarnings(a.authorities, l.certificate, l.key, l.shell.warn)
	if err != nil {
		return input.HideSecretName(err, l.key, "of --tls-key")
	}
	if l.certificate == "" && a.tls != nil {
		config.Certificates = a.tls.Certificates
	}
	a.tls = config
	return nil
}

func (l *credentials) applyLogin(a *access) error {
	user, token := l.user, l.tokenFile
	if user != "" && token != "" { // a flag overrides a variable
		switch given := [2]bool{l.flags.Changed("user"), l.flags.Changed("token-file")}; given {
		case [2]bool{true, false}:
			token = ""
		case [2]bool{false, true}:
			user = ""
		default:
			return errors.New("--user and --token-file are different credentials: give one of them")
		}
	}
	if token != "" {
		a.user, a.password, a.tokenFile = "", "", token
		return nil
	}
	if user != "" {
		a.user, a.password, a.tokenFile, a.delegated = user, "", "", false
	}
	if a.user == "" || a.password != "" {
		return nil
	}
	var err error
	a.password, err = l.shell.password(l.passwordFile, passwordVariable, "--password-file", "Password of "+a.user)
	return err
}

// options returns the options for connections over Kafka's protocol or NATS.
func (a *access) options() []client.Option {
	var opts []client.Option
	if a.tls != nil {
		opts = append(opts, client.WithTLS(a.tls))
	}
	switch {
	case a.tokenFile != "":
		return append(opts, client.WithToken(func(context.Context) (string, error) { return readSecret(a.tokenFile) }))
	case a.user == "":
		return opts
	case a.delegated:
		opts = append(opts, client.WithDelegationToken(a.user, a.password))
	default:
		opts = append(opts, client.WithPassword(a.user, a.password))
	}
	if a.mechanism != "" {
		opts = append(opts, client.WithMechanism(a.mechanism))
	}
	return opts
}

// url returns the URL of an HTTP listener: with TLS if the credentials have it, unless the address names the protocol.
func (a *access) url(address string) string {
	switch {
	case strings.Contains(address, "://"):
		return strings.TrimSuffix(address, "/")
	case a.tls != nil:
		return "https://" + address
	}
	return "http://" + address
}

func (a *access) httpClient() *http.Client {
	if a.tls == nil {
		return http.DefaultClient
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: a.tls, DisableKeepAlives: true}}
}

// authorize adds the login to a request by HTTP. It sends no secret to another machine without TLS.
func (a *access) authorize(q *http.Request) error {
	if a.user == "" && a.tokenFile == "" {
		return nil
	}
	if q.URL.Scheme != "https" && !isLoopbackHost(q.URL.Hostname()) {
		return fmt.Errorf("%s would receive the password or token without encryption; give --tls-ca, or https:// in --operator", q.URL.Host)
	}
	if a.tokenFile == "" {
		q.SetBasicAuth(a.user, a.password)
		return nil
	}
	token, err := readSecret(a.tokenFile)
	q.Header.Set("Authorization", "Bearer "+token)
	return err
}

// password returns a password from a file, from a variable, or from the terminal.
func (s shell) password(file, variable, flag, prompt string) (string, error) {
	if file != "" {
		return readSecret(file)
	}
	if password, ok := s.lookup(variable); ok && password != "" {
		return password, nil
	}
	terminal, isFile := s.err.(*os.File)
	if !isFile || !isatty.IsTerminal(terminal.Fd()) {
		return "", fmt.Errorf("there is no password, and no terminal to prompt for it: give %s, or set %s", flag, variable)
	}
	// Standard input may be data, such as the records of produce.
	keyboard, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("prompting for the password: %w; give %s, or set %s", err, flag, variable)
	}
	defer keyboard.Close()
	fmt.Fprintf(keyboard, "%s: ", printable(prompt, ""))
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

// readSecret reads a file with one line, such as a password.
func readSecret(file string) (string, error) {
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

// isLoopbackHost reports whether a host is this machine.
func isLoopbackHost(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
