package node

import (
	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/cmd/node/replicas"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/coordinator/txn"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/delay"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/partitions"
)

// localActors are the node's own actors. startActors creates them, and others may use them from the stage actorsStarted.
type localActors struct {
	system       *actors.System
	host         *partitions.Host
	controller   actors.Ref
	replicas     *replicas.Set             // only accessed on the controller's step
	coordinators *group.Coordinators       // the same
	cleaner      partitions.CleanerOptions // those of the host's cleaner, with the same rule
	// transactions are the transaction coordinators, with the same rule.
	transactions     *statelog.Coordinators
	transactionMeter txn.Meter
	schedulers       *delay.Schedulers
	jobRetention     *share.Retention
	collector        garbageCollector
	// restorer is nil until the image is up to date.
	restorer *restore.Restorer
	// admin sends requests to the controller. See adminClient.
	admin *admin.Client
}
