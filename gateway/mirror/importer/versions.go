package importer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errOldSource is the cause of errors for requests that the source does not have.
var errOldSource = errors.New("a broker of the source is too old")

// firstReleases are the releases of Kafka that have introduced the requests which old sources lack. With DescribeConfigs came
// read_committed fetches and the requests for ACLs.
var firstReleases = map[kmsg.Key]string{
	kmsg.DescribeConfigs:              "0.11",
	kmsg.DescribeClientQuotas:         "2.6",
	kmsg.DescribeUserSCRAMCredentials: "2.7",
	kmsg.ListConfigResources:          "4.1",
}

// checkVersions finds out which requests the source lacks, and fails if the import can't do without one.
func (i *Importer) checkVersions(ctx context.Context) error {
	brokers, err := i.source.ApiVersions(ctx)
	if err != nil {
		return fmt.Errorf("requesting the API versions of the source: %w", err)
	}
	i.unsupported = map[kmsg.Key]error{}
	for _, b := range brokers.Sorted() {
		for key, release := range firstReleases {
			if _, known := b.KeyMaxVersion(int16(key)); b.Err == nil && !known {
				i.unsupported[key] = fmt.Errorf("%w: node %d lacks %s, which Kafka has since %s", errOldSource, b.NodeID,
					key.Name(), release)
			}
		}
	}
	// Groups have configs since Kafka 4.0, which has brought this version.
	for _, b := range brokers {
		if version, _ := b.KeyMaxVersion(int16(kmsg.ConsumerGroupHeartbeat)); b.Err == nil && version < 1 {
			i.unsupported[kmsg.ConsumerGroupHeartbeat] = errOldSource
		}
	}
	if err := i.unsupported[kmsg.DescribeConfigs]; err != nil {
		return fmt.Errorf("%w; upgrade the source first", err)
	}
	return nil
}
