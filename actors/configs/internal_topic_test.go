package configs

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// A topic takes larger files only than the configs of coordinators allow. Without their topics there are no groups and
// no transactions.
func TestConfigsOfCoordinatorTopicsAreAlwaysValid(t *testing.T) {
	for name, prefix := range coordinatorTopics {
		static := map[string]string{prefix + "segment.bytes": "1", prefix + "num.partitions": "7", "transaction.state.log.min.isr": "2"}
		created, ok := CoordinatorTopic(name, Layers{Static: static})
		if !ok || created.Partitions != 7 || created.Replicas != 3 || created.Configured {
			t.Errorf("%s: got %+v, want 7 partitions with the default of 3 replicas", name, created)
		}
		for config, value := range created.Overrides {
			if err := byName[topic][config].Parse(*value); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if _, ok := CoordinatorTopic("orders", Layers{}); ok {
		t.Error("a client's topic is taken for one of coordinators")
	}
}

// With one replica, the transactions of a new cluster would otherwise wait for a second one.
func TestMinInsyncReplicasOfTransactionsMustBeConfigured(t *testing.T) {
	for static, want := range map[string]string{"": "", "1": "1", "3": "3"} {
		layers := Layers{Static: map[string]string{}}
		if static != "" {
			layers.Static["transaction.state.log.min.isr"] = static
		}
		created, _ := CoordinatorTopic(msg.TransactionsTopic, layers)
		got := ""
		if v := created.Overrides["min.insync.replicas"]; v != nil {
			got = *v
		}
		if got != want {
			t.Errorf("transaction.state.log.min.isr=%s: got min.insync.replicas=%s, want %s", static, got, want)
		}
	}
}
