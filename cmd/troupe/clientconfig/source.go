package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/cloudauth"
)

// ReadSource is Read for the source of a link or an import, which may be a managed service.
func ReadSource(name string) (*Config, error) { return read(name, parseSource) }

func parseSource(text string) (*Config, error) { return parseWith(text, (*Config).readSourceLogin) }

func (c *Config) readSourceLogin(get func(names ...string) string) error {
	if err := cloudauth.CheckSupported(c.Mechanism); err != nil {
		return err
	}
	tokenURL := get("sasl.oauthbearer.token.endpoint.url")
	if !cloudauth.Handles(c.Mechanism) || c.Mechanism == cloudauth.OAuth && strings.HasPrefix(strings.ToLower(tokenURL), "file:") {
		return c.readLogin(get)
	}
	var options map[string]string
	if jaas := get("sasl.jaas.config"); jaas != "" {
		module, err := auth.ParseJAAS(jaas)
		if err != nil {
			return fmt.Errorf("sasl.jaas.config: %w", err)
		}
		options = module.Options
	}
	if c.Mechanism == cloudauth.IAM {
		return checkIAMOptions(options)
	}
	const prefix = "sasl.oauthbearer."
	c.User = cmp.Or(get(prefix+"client.credentials.client.id", prefix+"client.id"), options["clientId"])
	c.Password = cmp.Or(get(prefix+"client.credentials.client.secret", prefix+"client.secret"), options["clientSecret"])
	c.TokenURL, c.Scope, c.Extensions = tokenURL, cmp.Or(get(prefix+"scope"), options["scope"]), get(prefix+"extensions")
	for _, option := range slices.Sorted(maps.Keys(options)) {
		if name, ok := strings.CutPrefix(option, "extension_"); ok {
			c.Extensions = strings.TrimPrefix(c.Extensions+","+name+"="+options[option], ",")
		}
	}
	if c.TokenURL == "" || c.User == "" || c.Password == "" {
		return errors.New("sasl.mechanism OAUTHBEARER: only the client credentials grant is supported: set " + prefix +
			"token.endpoint.url, " + prefix + "client.id and " + prefix + "client.secret")
	}
	return nil
}

// checkIAMOptions rejects the options of AWS's Java library that choose another identity than the one that would be used.
func checkIAMOptions(options map[string]string) error {
	for _, name := range []string{"awsProfileName", "awsRoleArn"} {
		if options[name] != "" {
			return fmt.Errorf("sasl.jaas.config: %s is not supported: give an access key as sasl.username and sasl.password, or neither "+
				"for the credentials of the environment", name)
		}
	}
	return nil
}

// Credentials returns the credentials with the content of the files that they name, as nodes don't have these.
func (c *Config) Credentials() (msg.LinkCredentials, error) {
	to := msg.LinkCredentials{TLS: c.TLS, AnyName: c.TLS && c.AnyName, Mechanism: c.Mechanism, User: c.User, Password: c.Password,
		Delegated: c.Delegated, TokenURL: c.TokenURL, Scope: c.Scope, Extensions: c.Extensions}
	for into, from := range map[*string]string{&to.Authorities: c.Authorities, &to.Certificate: c.Certificate, &to.Key: c.Key} {
		if from == "" || !c.TLS {
			continue
		}
		text, err := certificates.ReadPEM(from)
		if err != nil {
			return to, err
		}
		*into = string(text)
	}
	return to, nil
}
