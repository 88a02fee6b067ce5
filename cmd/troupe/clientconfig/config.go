package clientconfig

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
	"github.com/troupe/troupe/gateway/auth"
)

// Config is what commands use of a file with the properties of a Kafka client. Other properties are ignored, as the
// file may be an application's.
type Config struct {
	Bootstrap string
	TLS       bool
	// AnyName accepts certificates for other names.
	AnyName   bool
	Mechanism string
	// User and Password are those of a delegation token if Delegated is set.
	User, Password string
	Delegated      bool
	TokenFile      string
	// TokenURL, Scope and Extensions are those of msg.LinkCredentials. Only ReadSource sets them.
	TokenURL, Scope, Extensions string
	// Authorities, Certificate and Key are the names of PEM files, or their content. PKCS #12 and JKS stores are converted to that.
	Authorities, Certificate, Key string
	Registry                      Registry
	Records                       Records
	// Warnings are about ignored properties that were probably meant to have an effect.
	Warnings []string
}

// The properties have the names of Kafka's Java client, and those of librdkafka, which other clients are built on.
var (
	bootstrapKeys   = []string{"bootstrap.servers", "metadata.broker.list"}
	mechanismKeys   = []string{"sasl.mechanism", "sasl.mechanisms"}
	authorityKeys   = []string{"ssl.truststore.certificates", "ssl.truststore.location", "ssl.ca.pem", "ssl.ca.location"}
	certificateKeys = []string{"ssl.keystore.certificate.chain", "ssl.keystore.location", "ssl.certificate.pem", "ssl.certificate.location"}
	keyKeys         = []string{"ssl.keystore.key", "ssl.key.pem", "ssl.key.location"}
	// usedKeys are all properties that commands read.
	usedKeys = slices.Concat(bootstrapKeys, mechanismKeys, authorityKeys, certificateKeys, keyKeys, []string{"security.protocol",
		"sasl.username", "sasl.password", "sasl.jaas.config", "sasl.oauthbearer.token.endpoint.url",
		"ssl.endpoint.identification.algorithm", "isolation.level"}, certificates.PasswordKeys)
)

// Read reads a file of properties. Its errors never show a value, which may be a password.
func Read(name string) (*Config, error) { return read(name, parse) }

func read(name string, parse func(string) (*Config, error)) (*Config, error) {
	text, err := input.ReadAnyTextFile(name)
	if err != nil {
		return nil, err
	}
	c, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return c, nil
}

func parse(text string) (*Config, error) { return parseWith(text, (*Config).readLogin) }

// parseWith leaves the SASL credentials to readLogin, whose get returns the first of several properties that is set.
func parseWith(text string, readLogin func(c *Config, get func(names ...string) string) error) (*Config, error) {
	p, err := input.ParseProperties(text)
	if err != nil {
		return nil, err
	}
	c, resolver := &Config{}, providers.Resolver{Configs: p, LookupEnv: os.LookupEnv}
	hasSetting := false
	get := func(names ...string) string {
		for _, name := range names {
			// As in Kafka's clients, an unresolved placeholder stays: it may be the password that a cluster has.
			value, err := resolver.Resolve(unquoted(p[name]))
			if err != nil {
				c.Warnings = append(c.Warnings, fmt.Sprintf("%s: %v", name, err))
			}
			if value != "" {
				hasSetting = true
				return value
			}
		}
		return ""
	}
	c.Bootstrap, c.Mechanism = get(bootstrapKeys...), strings.ToUpper(get(mechanismKeys...))
	c.User, c.Password = get("sasl.username"), get("sasl.password")
	c.Authorities, c.Certificate, c.Key = get(authorityKeys...), get(certificateKeys...), get(keyKeys...)
	c.Registry, c.Records = readRegistry(get), readRecords(get)
	const nameCheck = "ssl.endpoint.identification.algorithm"
	if _, set := p[nameCheck]; set {
		check := get(nameCheck)
		hasSetting = true // an empty value is one, too
		c.AnyName = !strings.EqualFold(check, "https") && !providers.HasPlaceholder(check)
	}
	login, err := c.readProtocol(get("security.protocol"))
	if err != nil {
		return nil, err
	}
	if c.TLS {
		passwords := certificates.ReadPasswords(func(key string) string { return get(key) })
		if err := passwords.InlineStores(&c.Authorities, &c.Certificate); err != nil {
			return nil, err
		}
	}
	c.Warnings = append(c.Warnings, misspeltProperties(p)...)
	if login {
		return c, readLogin(c, get)
	}
	if get("sasl.jaas.config", "sasl.username", "sasl.oauthbearer.token.endpoint.url") != "" {
		c.Warnings = append(c.Warnings, "the SASL credentials are ignored: they need security.protocol=SASL_SSL or SASL_PLAINTEXT")
	}
	if !hasSetting {
		c.Warnings = append(c.Warnings, input.NoClientProperty)
	}
	return c, nil
}

// misspeltProperties returns a warning for each key that resembles an absent one of usedKeys. Other keys are not named: a password
// on a line of its own is a key, too.
func misspeltProperties(p map[string]string) (warnings []string) {
	absent := slices.DeleteFunc(slices.Clone(usedKeys), func(key string) bool { _, set := p[key]; return set })
	dots := strings.NewReplacer("_", ".", "-", ".")
	for _, key := range slices.Sorted(maps.Keys(p)) {
		if near := input.Nearest(dots.Replace(strings.ToLower(key)), absent, 2); near != "" && !slices.Contains(usedKeys, key) {
			warnings = append(warnings, fmt.Sprintf("the property %q is ignored; did you mean %s?", key, near))
		}
	}
	return warnings
}

// readProtocol returns whether the protocol has a login.
func (c *Config) readProtocol(name string) (login bool, err error) {
	switch strings.ToUpper(name) {
	case "", "PLAINTEXT":
	case "SSL":
		c.TLS = true
	case "SASL_PLAINTEXT":
		login = true
	case "SASL_SSL":
		c.TLS, login = true, true
	default:
		return false, fmt.Errorf("security.protocol %s: want PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", name)
	}
	if !login {
		c.User, c.Password, c.Mechanism = "", "", "" // as Kafka's clients, which ignore them then
	}
	return login, nil
}

func (c *Config) readLogin(get func(names ...string) string) error {
	jaas, tokenURL := get("sasl.jaas.config"), get("sasl.oauthbearer.token.endpoint.url")
	if c.Mechanism == "OAUTHBEARER" {
		file, err := url.Parse(tokenURL)
		if err != nil || file.Scheme != "file" {
			return errors.New("sasl.mechanism OAUTHBEARER: commands read a token from a file: set " +
				"sasl.oauthbearer.token.endpoint.url=file:///PATH, or give --token-file")
		}
		c.TokenFile, c.Mechanism = file.Path, ""
		return nil
	}
	return c.readModule(jaas)
}

// readModule takes the credentials of a JAAS login module, unless the text is empty.
func (c *Config) readModule(jaas string) error {
	if jaas != "" {
		module, err := auth.ParseJAAS(jaas)
		if err != nil {
			return fmt.Errorf("sasl.jaas.config: %w", err)
		}
		o := module.Options
		c.User, c.Password, c.Delegated = o["username"], o["password"], strings.EqualFold(o["tokenauth"], "true")
	}
	return nil
}

// unquoted removes the quotes around a value, which Kafka's clients would take as a part of it, but other tools write.
func unquoted(value string) string {
	value = strings.TrimSpace(value)
	if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
		return strings.ReplaceAll(value[1:n-1], `\`+value[:1], value[:1])
	}
	return value
}
