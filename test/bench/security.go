package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// The contenders of -security are nodes of this checkout that differ in their security, and Apache Kafka with all of it.
// Without sendfile (the build tag nosendfile) records pass through the process's memory, as they do with TLS. So the rest of
// what TLS costs is encryption. ACLs are evaluated among otherRules others.
const (
	allOfTroupe = "TLS, SASL and ACLs"
	allOfKafka  = "Kafka with these"
	otherRules  = 1000
)

func runSecurity(ctx context.Context, o figures.Options, kafka bool, dir string) error {
	s, err := newSecurity(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { killAll(s.contenders) }()
	if err := s.start(ctx, kafka); err != nil {
		return err
	}
	t := &figures.Table{Quotients: figures.Dividing(allOfTroupe, allOfKafka)}
	all := []work{{"produce and consume 1 KiB", throughput(1024, int(1_000_000*o.Scale))}}
	if err := figures.Each(o, all, func(round int, w work) error { return w.do(ctx, t, s.contenders, round, dir) }); err != nil {
		return err
	}
	o.Report("security", t)
	return nil
}

// security starts the contenders.
type security struct {
	dir, binary string
	encrypted   kgo.Opt
	contenders  []*contender
}

// newSecurity builds the binary and makes certificates.
func newSecurity(ctx context.Context, dir string) (*security, error) {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return nil, err
	}
	for _, what := range []string{"ca", "node"} {
		if out, err := exec.CommandContext(ctx, binary, "cert", what, "--dir", dir).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("troupe cert %s: %w\n%s", what, err, out)
		}
	}
	authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	return &security{dir: dir, binary: binary, encrypted: kgo.DialTLSConfig(&tls.Config{RootCAs: trusted})}, nil
}

// user logs in with SASL PLAIN. The passwords of all users are the same.
func user(name string) kgo.Opt { return kgo.SASL(plain.Auth{User: name, Pass: "secret"}.AsMechanism()) }

const plainUsers = `org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret" ` +
	`user_root="secret" user_ann="secret";`

// buildWithoutSendfile returns no binary if -troupe names one, since that may be of other sources.
func (s *security) buildWithoutSendfile(ctx context.Context) (string, error) {
	if trio.Binary != "" {
		return "", nil
	}
	binary := filepath.Join(s.dir, "troupe-nosendfile")
	build := exec.CommandContext(ctx, "go", "build", "-o", binary, "-tags", "nosendfile", "github.com/troupe/troupe/cmd/troupe")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building troupe without sendfile: %w\n%s", err, out)
	}
	return binary, nil
}

func (s *security) start(ctx context.Context, kafka bool) error {
	slow, err := s.buildWithoutSendfile(ctx)
	if err != nil {
		return err
	}
	jaas := "listener.name.sasl_ssl.plain.sasl.jaas.config=" + plainUsers
	for _, c := range []struct {
		name, binary, listener string
		args                   []string
		options                []kgo.Opt
	}{
		{"plain", s.binary, "PLAINTEXT", nil, nil},
		{"plain without sendfile", slow, "PLAINTEXT", nil, nil},
		{"ACLs", s.binary, "PLAINTEXT", nil, nil},
		{"TLS", s.binary, "SSL", []string{"--tls", s.dir}, []kgo.Opt{s.encrypted}},
		{allOfTroupe, s.binary, "SASL_SSL", []string{"--tls", s.dir, "--super-users", "root", "--set", jaas},
			[]kgo.Opt{s.encrypted, user("ann")}},
	} {
		if c.binary == "" {
			continue
		}
		if err := s.startNode(ctx, c.name, c.binary, c.listener, c.args, c.options); err != nil {
			return err
		}
	}
	if err := permit(ctx, s.contenders[len(s.contenders)-3], "ANONYMOUS"); err != nil {
		return err
	}
	if err := permit(ctx, s.contenders[len(s.contenders)-1], "ann", s.encrypted, user("root")); err != nil || !kafka {
		return err
	}
	return s.startKafka(ctx)
}

func (s *security) startNode(ctx context.Context, name, binary, listener string, args []string, options []kgo.Opt) error {
	port, err := freePort()
	if err != nil {
		return err
	}
	own := filepath.Join(s.dir, fmt.Sprint("node-", len(s.contenders)))
	at := "127.0.0.1:" + port
	cmd := exec.Command(binary, append([]string{"serve", "--data", own, "--kafka", listener + "=" + at, "--http", "off", "--peer", "off",
		"--nats-routes", "off", "--nats", "off"}, args...)...)
	c, err := launch(ctx, name, at, own+".log", cmd, options...)
	if err == nil {
		s.contenders = append(s.contenders, c)
	}
	return err
}

// permit lets a user do everything with the topics of the benchmark, adds ACLs of others, and has them enforced. An
// administrator's options replace those of the contender's clients.
func permit(ctx context.Context, c *contender, name string, administrator ...kgo.Opt) error {
	if administrator == nil {
		administrator = c.options
	}
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.bootstrap)}, administrator...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if err := setMode(ctx, c, admin, "record"); err != nil { // there are no ACLs while the mode is off
		return err
	}
	var others []string
	for i := range otherRules {
		others = append(others, fmt.Sprint("other-", i))
	}
	for _, rules := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(passPrefix).ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kmsg.ACLOperationAll).
			Allow("User:" + name),
		kadm.NewACLs().Topics(others...).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kmsg.ACLOperationRead).Allow("User:bob"),
	} {
		created, err := admin.CreateACLs(ctx, rules.AllowHosts("*"))
		if err != nil {
			return err
		}
		for _, one := range created {
			if one.Err != nil {
				return fmt.Errorf("creating ACLs: %w", one.Err)
			}
		}
	}
	return setMode(ctx, c, admin, "on")
}

// setMode says whether ACLs count. In Kafka they always do.
func setMode(ctx context.Context, c *contender, admin *kadm.Client, mode string) error {
	if c.name == allOfKafka {
		return nil
	}
	answers, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "authorizer.mode", Value: &mode}})
	if err != nil {
		return err
	}
	return answers[0].Err
}

// kafkaSecurity are properties for the ports, the certificate and the authority.
const kafkaSecurity = `listeners=SASL_SSL://127.0.0.1:%[1]s,CONTROLLER://127.0.0.1:%[2]s
advertised.listeners=SASL_SSL://127.0.0.1:%[1]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL
inter.broker.listener.name=SASL_SSL
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config=%[5]s
ssl.keystore.type=PEM
ssl.keystore.location=%[3]s
ssl.truststore.type=PEM
ssl.truststore.location=%[4]s
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:root;User:ANONYMOUS
`

func (s *security) startKafka(ctx context.Context) error {
	jars, err := kafka.ReleaseJars(ctx, trio.KafkaVersion)
	if err != nil {
		return err
	}
	port, err := freePort()
	if err != nil {
		return err
	}
	controller, err := freePort()
	if err != nil {
		return err
	}
	own := filepath.Join(s.dir, "kafka")
	if err := os.MkdirAll(own, 0o700); err != nil {
		return err
	}
	var both []byte
	for _, name := range []string{"node.pem", "node.key"} {
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			return err
		}
		both = append(both, text...)
	}
	certificate := filepath.Join(own, "node.pem")
	if err := os.WriteFile(certificate, both, 0o600); err != nil {
		return err
	}
	cmds, err := kafka.Cluster(ctx, jars, kafka.Node{Port: port, ControllerPort: controller, Dir: own,
		Properties: fmt.Sprintf(kafkaSecurity, port, controller, certificate, filepath.Join(s.dir, "ca.pem"), plainUsers)})
	if err != nil {
		return err
	}
	c, err := launch(ctx, allOfKafka, "127.0.0.1:"+port, filepath.Join(own, "log"), cmds[0], s.encrypted, user("ann"))
	if err != nil {
		return err
	}
	s.contenders = append(s.contenders, c)
	return permit(ctx, c, "ann", s.encrypted, user("root"))
}
