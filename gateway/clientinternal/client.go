package clientinternal

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/internal/bridge"
)

// ConnectKafka returns a client of franz-go that is connected and authenticated as client.Connect does it. It is for requests of Kafka's
// protocol that the Go client does not have. franz are more options of that client.
func ConnectKafka(ctx context.Context, url string, opts []client.Option, franz ...kgo.Opt) (*kgo.Client, error) {
	return internals.ConnectKafka(ctx, url, opts, franz)
}

// ExplainTLS returns what to do about a connection that failed because of a certificate, or "" if err has another cause. It is for
// connections that the Go client does not open, such as those to the HTTP listener of a node.
func ExplainTLS(err error) string { return internals.ExplainTLS(err) }

// Observers returns the logger and the hooks of a client. Without WithLogger, the logger discards everything: use LossLogger for what must
// be noticed.
func Observers(c client.Client) (*slog.Logger, client.Hooks) { return internals.Observers(c) }

// LossLogger returns where to report records that are lost or stuck: the logger of WithLogger, or else slog.Default(), at the limited rate
// that WithLogger describes.
func LossLogger(c client.Client) *slog.Logger { return internals.LossLogger(c) }

// GroupOf returns the name of the group whose handler, or Hooks.Receive, has got ctx. For other contexts it returns "".
func GroupOf(ctx context.Context) string { return internals.GroupOf(ctx) }

// IsTransient reports whether an error of a Member, a PartitionReader or a transaction may not recur with new ones: the cluster could not
// be reached, the member was removed, or the publisher was fenced. A denied permission is not transient, nor is a rejected message.
func IsTransient(err error) bool { return internals.IsTransient(err) }

// TopicID distinguishes a topic from earlier and later ones with its name.
type TopicID = bridge.TopicID

// TopicDetails describes a topic in more detail than Admin.Topic.
type TopicDetails struct {
	client.TopicInfo
	ID TopicID
	// Configs are those of Admin.TopicConfigs. There are none without the permission DescribeConfigs.
	Configs map[string]string
}

// DescribeTopic describes a topic, and uses no cache. It returns ErrUnknownTopic if there is none.
func DescribeTopic(ctx context.Context, c client.Client, name string) (d TopicDetails, err error) {
	d.TopicInfo, d.ID, d.Configs, err = internals.DescribeTopic(ctx, c, name)
	return d, err
}

// CountPartitions returns the number of a topic's partitions, and uses no cache.
func CountPartitions(ctx context.Context, c client.Client, topic string) (int, error) {
	return internals.CountPartitions(ctx, c, topic)
}

// Offsets is Admin.Offsets for some partitions, or for all if that is nil. The others may be offline.
func Offsets(ctx context.Context, c client.Client, topic string, partitions []int32, at client.Start) (map[int32]int64, error) {
	return internals.Offsets(ctx, c, topic, partitions, at)
}

// ClientName returns the name of client.WithName, or the default.
func ClientName(c client.Client) string { return internals.ClientName(c) }
