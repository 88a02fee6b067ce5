package restore

import (
	"context"
	"fmt"
	"strconv"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// skipLostSchemaIDs keeps a restored registry from reusing the ids that were given after the point, which the records of other topics
// still have. It must precede the creation of the topic, and returns the warning for the operator.
func (t *topicRestore) skipLostSchemaIDs(ctx context.Context) (warning string, _ error) {
	lost := "the schemas that were registered after point " + t.point.ID + " are lost, so the records that use them can't be decoded"
	last, err := t.point.lastSchemaID(remote.From(ctx, t.o.Store), t.source)
	if err != nil {
		last = max(last, assumedSchemaID)
	}
	lowest := configs.MinSchemaIDOf(t.o.Admin.Configs.Broker(t.o.Admin.Image()))
	first := max(last, lowest, t.point.minSchemaID()) + skippedSchemaIDs
	q, err := decide(ctx, t.o.Admin, func() *msg.AlterConfigs {
		return &msg.AlterConfigs{Resources: []*msg.AlteredResource{{Type: msg.BrokerResource,
			Ops: []msg.ConfigOp{{Kind: msg.ConfigSet, Name: configs.MinSchemaID, Value: new(strconv.Itoa(first))}}}}}
	})
	if err == nil {
		err = q.Resources[0].Err
	}
	if err != nil {
		return "", fmt.Errorf("new schemas could get the ids of lost ones, since %s can't be raised to %d: %w; nothing was "+
			"created, try again", configs.MinSchemaID, first, err)
	}
	return fmt.Sprintf("%s; new schemas get ids from %d on", lost, first), nil
}
