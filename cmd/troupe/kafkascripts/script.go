package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// Process is what a script runs in.
type Process struct {
	In       io.Reader
	Out, Err io.Writer
	// Connect returns a client with the address, TLS and SASL of a Kafka client's properties. Its error wraps ErrUnreachable if another
	// attempt may succeed.
	Connect func(ctx context.Context, properties map[string]string, opts ...kgo.Opt) (*kgo.Client, error)
	Version string
}

// ErrUnreachable means that no broker has responded.
var ErrUnreachable = errors.New("no broker is reachable")

type script struct {
	// flags lists its flags, apart from commonFlags. One that takes a value ends with =, and | separates other names for it.
	flags string
	// instead is the command that has what this script lacks.
	instead string
	run     func(*call, context.Context) error
}

var scripts = map[string]script{
	"kafka-topics":              {topicsFlags, "topic", (*call).topics},
	"kafka-configs":             {configsFlags, "topic alter", (*call).configs},
	"kafka-console-producer":    {producerFlags, "produce", (*call).produce},
	"kafka-console-consumer":    {consumerFlags, "consume", (*call).consume},
	"kafka-consumer-groups":     {groupsFlags, "group", (*call).groups},
	"kafka-acls":                {aclsFlags, "acl", (*call).acls},
	"kafka-get-offsets":         {offsetsFlags, "topic describe", (*call).getOffsets},
	"kafka-metadata-quorum":     {"status replication", "cluster", (*call).metadataQuorum},
	"kafka-features":            {"feature= dry-run", "cluster", (*call).features},
	"kafka-broker-api-versions": {"", "cluster", (*call).apiVersions},
	"kafka-cluster":             {"bootstrap-server|b= command-config|config|c=", "cluster", (*call).clusterID},
	"cub":                       {"bootstrap-server|bootstrap_broker_list|b= command-config|config|c=", "cluster", (*call).awaitBrokers},
}

// Has reports whether there is a script with a name, which is without .sh.
func Has(name string) bool { return scripts[name].run != nil }

// call is one run of a script.
type call struct {
	Process
	arguments
	properties map[string]string
	// patience is how long it tries to reach a broker. Init scripts rely on that to wait for one.
	patience time.Duration
	client   *kgo.Client
	admin    *kadm.Client
	// maxRequestSize is the size of the producer's largest batch.
	maxRequestSize int
}

const retryPause = 100 * time.Millisecond

// Run runs a script and returns its exit code.
func Run(ctx context.Context, name string, args []string, p Process) int {
	c := &call{Process: p}
	err := c.run(ctx, name, args)
	if c.client != nil {
		c.client.Close()
	}
	if err != nil {
		fmt.Fprintln(p.Err, asException(err))
		return 1
	}
	return 0
}

func (c *call) run(ctx context.Context, name string, args []string) (err error) {
	s := scripts[name]
	if c.arguments, err = parseArguments(s.flags, args); err != nil {
		return fmt.Errorf("%w; see `%s --help`, or `troupe %s --help`", err, name, s.instead)
	}
	switch {
	case c.has("version"):
		c.printf("4.4.0 (%s)\n", c.Version)
		return nil
	case c.has("help") || len(args) == 0:
		return fmt.Errorf("%s is Troupe's, and takes these options:%s", name, listFlags(s.flags))
	}
	if c.properties, err = c.readClientProperties(); err != nil {
		return err
	}
	if c.has("bootstrap-server") {
		c.properties["bootstrap.servers"] = c.text("bootstrap-server")
	}
	if c.properties["bootstrap.servers"] == "" {
		return c.require("bootstrap-server")
	}
	c.properties["bootstrap.servers"] = listenerName.ReplaceAllString(c.properties["bootstrap.servers"], "")
	ms, err := strconv.ParseInt(cmp.Or(c.properties["default.api.timeout.ms"], "60000"), 10, 32)
	if err != nil {
		return fmt.Errorf("invalid default.api.timeout.ms: %w", err)
	}
	c.patience = time.Duration(ms) * time.Millisecond
	return s.run(c, ctx)
}

var listenerName = lazyregexp.New(`[\w-]+://|\s`)

// connect sets client and admin. It comes after all numbers have been read, and fails if one was invalid.
func (c *call) connect(ctx context.Context, opts ...kgo.Opt) (err error) {
	if c.invalid != nil {
		return c.invalid
	}
	opts = append(opts, kgo.MetadataMinAge(retryPause), kgo.ClientID(cmp.Or(c.properties["client.id"], "adminclient-1")))
	for deadline := time.Now().Add(c.patience); ; time.Sleep(retryPause) {
		if c.client, err = c.Connect(ctx, c.properties, opts...); err == nil {
			c.admin = kadm.NewClient(c.client)
			return nil
		}
		if !errors.Is(err, ErrUnreachable) || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (c *call) printf(format string, args ...any) { fmt.Fprintf(c.Out, format, args...) }

// kafkaError is an error with Kafka's text, and optionally an error code.
type kafkaError struct {
	text string
	code error
}

func (e kafkaError) Error() string { return e.text }
func (e kafkaError) Unwrap() error { return e.code }

func failf(format string, args ...any) error { return kafkaError{text: fmt.Sprintf(format, args...)} }

// brokerError returns the error for a code and its message, or nil.
func brokerError(code error, message string) error {
	if known, ok := errors.AsType[*kerr.Error](code); ok {
		return kafkaError{cmp.Or(message, known.Description), code}
	}
	return code
}

// responseError is brokerError for the fields of a response.
func responseError(code int16, message *string) error {
	return brokerError(kerr.ErrorForCode(code), textOr(message, ""))
}

// exceptions has the classes that are not named after their error code.
var exceptions = map[*kerr.Error]string{
	kerr.TopicAlreadyExists: "TopicExists", kerr.InvalidConfig: "InvalidConfiguration", kerr.NonEmptyGroup: "GroupNotEmpty",
	kerr.MessageTooLarge: "RecordTooLarge", kerr.RequestTimedOut: "Timeout",
}

// asException begins the text of an error code with its class in Java, for which scripts search.
func asException(err error) string {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err.Error()
	}
	class := ""
	for word := range strings.SplitSeq(code.Message, "_") {
		if word != "FAILED" && word != "EXCEPTION" {
			class += word[:1] + strings.ToLower(word[1:])
		}
	}
	return fmt.Sprintf("org.apache.kafka.common.errors.%sException: %v", cmp.Or(exceptions[code], class), err)
}

// textOr returns the value of a nullable string.
func textOr(text *string, null string) string { return *cmp.Or(text, &null) }
