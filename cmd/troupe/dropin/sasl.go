package dropin

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/auth"
)

const (
	mechanismsKey = "sasl.enabled.mechanisms"
	jaasKey       = "sasl.jaas.config"
	plainModule   = "org.apache.kafka.common.security.plain.PlainLoginModule"
	oauthModule   = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
)

var mechanisms = []string{auth.Plain, "SCRAM-SHA-256", "SCRAM-SHA-512", auth.OAuthBearer}

func (t *translation) takeSASL() error {
	// A node enforces ACLs as soon as clients authenticate, and Kafka only with an authorizer.
	if t.properties["authorizer.class.name"]+t.Overrides["authorizer.class.name"]+t.Overrides["authorizer.mode"] == "" {
		t.setDefault("authorizer.mode", "off")
	}
	if !slices.ContainsFunc(t.clients, func(l listener) bool { return l.protocol.SASL() }) {
		t.UsersUnread = t.properties["client.passwords"] != "" || t.properties["client.passwords.file"] != ""
		return nil
	}
	sections, err := t.readJAASFile()
	if errors.Is(err, fs.ErrNotExist) && (t.bitnami || t.hasJAASConfig()) { // Kafka reads it only if it needs it
		t.warn("%v", err)
	} else if err != nil {
		return err
	}
	if t.bitnami || t.properties["client.users"] != "" {
		if err := t.takeBitnamiUsers(sections != nil); err != nil {
			return err
		}
	}
	for _, l := range t.clients {
		if !l.protocol.SASL() {
			continue
		}
		modules := sections[strings.ToLower(l.name)+".KafkaServer"]
		if modules == nil {
			modules = sections["KafkaServer"]
		}
		if err := t.takeMechanisms(l, modules); err != nil {
			return fmt.Errorf("listener %s: %w", l.name, err)
		}
	}
	return t.readFormattedUsers()
}

func (t *translation) hasJAASConfig() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(t.properties)), func(k string) bool { return strings.HasSuffix(k, "."+jaasKey) })
}

// takeMechanisms sets up a listener. modules are those of the JAAS file, which the listener's configs override.
func (t *translation) takeMechanisms(l listener, modules []string) error {
	enabled := input.Split(auth.ListenerConfig(t.properties, l.name, "", mechanismsKey), ",")
	missing := slices.DeleteFunc(slices.Clone(enabled), func(m string) bool { return slices.Contains(mechanisms, m) })
	names := strings.Replace(strings.Join(missing, ", "), "GSSAPI", "Kerberos (GSSAPI)", 1)
	if len(missing) == len(enabled) { // the node would enable all others
		return fmt.Errorf("%s is not supported: set %s to some of %s", names, t.name(mechanismsKey), strings.Join(mechanisms, ","))
	}
	if len(missing) > 0 {
		t.warn("listener %s: %s is not supported; clients must use its other mechanisms", l.name, names)
	}
	for _, text := range modules {
		module, err := auth.ParseJAAS(text)
		switch {
		case err != nil:
			return fmt.Errorf("invalid JAAS file: %w", err)
		case module.Class == plainModule:
			t.setDefault(l.prefix()+"plain."+jaasKey, text)
		case module.Class == oauthModule:
			t.setDefault(l.prefix()+"oauthbearer."+jaasKey, text)
		case !auth.IsKafkaClass(module.Class):
			return errors.New("the JAAS file has a login module that is not Kafka's, and there are no plug-ins: use PLAIN or SCRAM")
		}
	}
	if slices.Contains(enabled, auth.OAuthBearer) {
		return t.takeUnsecuredTokens(l)
	}
	return nil
}

// takeUnsecuredTokens accepts unsigned tokens where Kafka does, which is without a validator, unless there are keys to verify them.
func (t *translation) takeUnsecuredTokens(l listener) error {
	config := func(key string) string { return auth.ListenerConfig(t.properties, l.name, auth.OAuthBearer, key) }
	const keys = "sasl.oauthbearer.jwks.endpoint.url"
	if config(keys) != "" {
		return nil
	}
	module, _ := auth.ParseJAAS(config(jaasKey)) // an invalid one has no class, or the node rejects it
	handler := config("sasl.server.callback.handler.class")
	if module.Class != oauthModule || handler != "" && !strings.HasSuffix(handler, ".OAuthBearerUnsecuredValidatorCallbackHandler") {
		return fmt.Errorf("OAUTHBEARER needs the keys that verify tokens: set %s", t.name(keys))
	}
	prefix := l.prefix() + "sasl.oauthbearer."
	t.setDefault(prefix+"unsecured.tokens", cmp.Or(t.properties["sasl.oauthbearer.unsecured.tokens"], "true"))
	t.setDefault(prefix+"expected.scope", module.Options["unsecuredValidatorRequiredScope"])
	t.setDefault(prefix+"scope.claim.name", module.Options["unsecuredValidatorScopeClaimName"])
	t.setDefault(prefix+"sub.claim.name", module.Options["unsecuredValidatorPrincipalClaimName"])
	return nil
}

// takeBitnamiUsers makes users for SCRAM and, unless there is a JAAS file, for PLAIN.
func (t *translation) takeBitnamiUsers(hasFile bool) error {
	for _, key := range []string{"client.users", "client.passwords", "inter.broker.user", "inter.broker.password"} {
		if path := t.take(key + ".file"); path != "" {
			text, err := input.ReadTextFile(path)
			if err != nil {
				return fmt.Errorf("%s: %w", t.name(key+".file"), err)
			}
			t.put(key, text, t.name(key+".file"))
		}
	}
	t.setDefault(mechanismsKey, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
	users, passwords := input.Split(cmp.Or(t.take("client.users"), "user"), ",; "), input.Split(t.take("client.passwords"), ",; ")
	if len(passwords) == 0 && (hasFile || t.hasJAASConfig()) {
		return nil
	}
	if len(users) != len(passwords) { // Bitnami's default is known to everybody
		return fmt.Errorf("KAFKA_CLIENT_PASSWORDS has %d passwords: want %d, one for each of KAFKA_CLIENT_USERS",
			len(passwords), len(users))
	}
	clients, brokers := "", ""
	if password := t.take("inter.broker.password"); password != "" {
		user := cmp.Or(t.take("inter.broker.user"), "user")
		option, err := t.addBitnamiUser("inter.broker.password", "sasl.mechanism.inter.broker.protocol", user, password)
		if err != nil {
			return err
		}
		brokers = option
	}
	for i, user := range users {
		option, err := t.addBitnamiUser("client.passwords", mechanismsKey, user, passwords[i])
		if err != nil {
			return err
		}
		clients += option
	}
	for _, l := range t.clients {
		options := clients
		if l == t.replication {
			options = brokers + clients
		}
		if l.protocol.SASL() && !hasFile {
			t.setDefault(l.prefix()+"plain."+jaasKey, plainModule+" required"+options+";")
		}
	}
	return nil
}

// addBitnamiUser returns a user's JAAS option for PLAIN, and makes it a SCRAM user if the property mechanismKey has such a mechanism.
func (t *translation) addBitnamiUser(passwordKey, mechanismKey, name, password string) (option string, err error) {
	user, err := t.resolveUser(t.name(passwordKey), name, password)
	if err != nil {
		return "", err
	}
	if strings.Contains(t.properties[mechanismKey], "SCRAM") {
		user.Managed = true
		t.Users[name] = user
	}
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	return fmt.Sprintf(` "user_%s"="%s"`, quote(name), quote(user.Password)), nil
}

var scramField = lazyregexp.New(`[\[,]\s*(name|password)=(?:"([^"]*)"|([^,]*))`)

// readFormattedUsers reads the arguments of `kafka-storage format --add-scram`, which the image's script has saved.
func (t *translation) readFormattedUsers() error {
	path := t.find("/etc/kafka/scram-users")
	if path == "" {
		return nil
	}
	text, err := input.ReadTextFile(path)
	for _, line := range input.Split(text, "\n") {
		fields := map[string]string{}
		for _, f := range scramField.FindAllStringSubmatch(strings.TrimSuffix(line, "]"), -1) {
			fields[f[1]] = f[2] + f[3]
		}
		user, password := fields["name"], fields["password"]
		if user == "" || password == "" || cmp.Or(t.Users[user].Written, password) != password {
			return errors.New("invalid kafka-storage --add-scram: want MECHANISM=[name=USER,password=PASSWORD], with one password for " +
				"each user; add other credentials with kafka-configs")
		}
		if t.Users[user].Managed {
			continue
		}
		// As in Kafka, formatting has no effect on a cluster that exists, so these users are not managed.
		t.Users[user], err = t.resolveUser("kafka-storage --add-scram", user, password)
		if err != nil {
			return err
		}
	}
	return err
}
