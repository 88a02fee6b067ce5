package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// withRemedy adds the way past an error, if that has one of the causes.
func withRemedy(err error, remedy string, causes ...error) error {
	if slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) }) {
		return fmt.Errorf("%w; %s", err, remedy)
	}
	return err
}

// skipFlag returns the flag that leaves out these topics, too.
func (c *Cluster) skipFlag(topics ...string) string {
	return "--restore-skip=" + strings.Join(slices.Concat(c.o.Skip, topics), ",")
}

// gapsRemedy returns the way past a loss. A topic that exists is not restored again, so a tiered one with losses needs a new beginning.
func (c *Cluster) gapsRemedy() string {
	for _, damage := range c.damage {
		if c.state().RestoredFrom != "" && slices.ContainsFunc(damage, func(d Damage) bool { return d.Restorable }) {
			return tieredLossRemedy
		}
	}
	return clusterLossRemedy
}

// reportUnsalvaged logs where the consumers of a restored topic will stop, though gaps are allowed.
func (t *topicRestore) reportUnsalvaged() {
	for _, d := range t.unsalvaged() {
		t.o.Log.Error().Stringer("cause", d).Msgf("a tiered topic was created with its losses, and consumers will stop there; %s, or run "+
			"`troupe storage restore %s --at %s --allow-gaps --as NAME`", tieredLossRemedy, t.name, t.point.ID)
	}
}

// explain adds the topic to an error.
func (t *topicRestore) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case t.ofCluster && (isFinal(err) || errors.Is(err, kerr.KafkaStorageError)):
		err = fmt.Errorf("%w; to leave the topic out, start all nodes with %s", err, t.skipFlag)
	}
	return fmt.Errorf("restoring topic %s: %w", t.name, err)
}

// explainFounder adds the flags that get past the failure of a log.
func (t *topicRestore) explainFounder(err error) error {
	remedy := lossRemedy
	if t.ofCluster {
		remedy = t.gapsRemedy
	}
	if !t.allowGaps {
		return withRemedy(err, remedy, kerr.InvalidRecord)
	}
	if !t.ofCluster {
		err = withRemedy(err, "try another point with --at", kerr.InvalidRecord)
	}
	if len(t.salvaged) > 0 {
		err = withRemedy(err, "`troupe storage restore --accept-loss` downloads no tiered partitions", kerr.KafkaStorageError)
	}
	return err
}

const (
	lossRemedy        = "try another point with --at, or restore the remaining records with --allow-gaps"
	clusterLossRemedy = "to get the remaining records, start all nodes with --restore-allow-gaps"
	tieredLossRemedy  = clusterLossRemedy + " and empty data directories"
	unreadObjects     = "the restore has not read the objects of tiered records, and consumers would stop at a corrupt one: check them " +
		"with `troupe storage points --verify-records --object-store STORE`"
)
