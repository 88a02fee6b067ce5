package configs

import (
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// The broker configs of restore points, and the topic config that opts out of them.
const (
	PointsEnable    = "restore.points.enable"
	PointsInterval  = "restore.points.interval.ms"
	PointsRetention = "restore.points.retention.ms"
	PointsExclude   = "restore.points.exclude"
)

var (
	pointTopicKeys = []*Key{{
		Name: PointsExclude, Type: Boolean, Default: is("false"), whenSet: true,
		Doc: "Not in Kafka: whether restore points leave out the topic's records. Transactions that wrote to it are then restored in part.",
	}}
	pointBrokerKeys = []*Key{{
		Name: PointsEnable, Type: Boolean, Default: is("false"), ClusterWide: true, whenSet: true,
		Doc: "Not in Kafka: whether the cluster regularly writes restore points to its object store.",
	}, {
		Name: PointsInterval, Type: Long, Default: is("3600000"), allowed: atLeast(1000), ClusterWide: true, whenSet: true,
		Doc: "Not in Kafka: the time between two restore points, if " + PointsEnable + " is set.",
	}, {
		Name: PointsRetention, Type: Long, Default: is("604800000"), allowed: atLeast(1000), ClusterWide: true, whenSet: true,
		Doc: "Not in Kafka: the age at which a restore point expires. The newest one never does.",
	}}
)

// PointSchedule says when restore points are taken, and when they expire. Interval is 0 if they are taken on request only.
type PointSchedule struct{ Interval, Retention time.Duration }

// PointSchedule returns the node's configs of restore points.
func (n Node) PointSchedule(d Dynamic) PointSchedule {
	node := n.Broker(d)
	layers := node.brokerLayers(msg.BrokerResource)
	s := PointSchedule{Retention: toDuration(brokerNumber(PointsRetention, layers))}
	if *Resolve(msg.BrokerResource, PointsEnable, node).Value == "true" {
		s.Interval = toDuration(brokerNumber(PointsInterval, layers))
	}
	return s
}

// EnablesPoints reports whether these overrides of brokers turn restore points on.
func EnablesPoints(overrides map[string]string) bool {
	return strings.EqualFold(trim(overrides[PointsEnable]), "true")
}

// ExcludesPoints reports whether a topic with these overrides has opted out.
func ExcludesPoints(overrides map[string]string) bool {
	return strings.EqualFold(trim(overrides[PointsExclude]), "true")
}

// InPoints reports whether restore points have a topic's records. A restore aborts all transactions, so it needs none of their states.
func InPoints(d Dynamic, topic string) bool {
	return topic != msg.TransactionsTopic && !ExcludesPoints(d.Overrides(msg.TopicResource, topic))
}

// LeaderlessRemedy says how points can continue while a topic has a partition without a leader.
func LeaderlessRemedy(topic string) string {
	const remedy = "start the nodes with its replicas"
	if Unbounded(topic) {
		return remedy
	}
	return remedy + ", or leave its records out of restore points with `troupe topic alter " + topic + " --set restore.points.exclude=true`"
}
