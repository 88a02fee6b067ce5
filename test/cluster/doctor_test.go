package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/ops/doctor"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// examine returns the doctor's findings, whatever its exit code.
func (m *monitored) examine() (findings []doctor.Finding, err error) {
	out, failure := m.command("cluster doctor --json")
	if err := json.Unmarshal(out, &findings); err != nil {
		return nil, fmt.Errorf("got %q and %v, want findings", out, failure)
	}
	return findings, nil
}

// shell runs a command as if it were pasted into a terminal, types the answers to its questions, and returns all that it prints.
func (m *monitored) shell(line string, answers ...string) (string, error) {
	binary := program.Troupe(m.t) // before the deadline, since it may have to be built
	ctx, cancel := context.WithTimeout(m.t.Context(), hangAfter)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", `exec "$0"`+strings.TrimPrefix(line, "troupe"), binary)
	cmd.Env, cmd.Stdin = m.environment(), strings.NewReader(strings.Join(answers, "\n")+"\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return string(out), err
}

var printedCommand, printedConfig = regexp.MustCompile("`(troupe [^`]*)`"), regexp.MustCompile("`--set ([^=]*)=([^`]*)`")

// runRemedy runs the commands of a remedy as they are printed.
func (m *monitored) runRemedy(remedy string, answers ...string) {
	m.t.Helper()
	for _, command := range printedCommand.FindAllStringSubmatch(remedy, -1) {
		poll.NoError(m.t, func() error {
			_, err := m.shell(command[1], answers...)
			return err
		})
	}
}

// awaitFindings waits until the doctor's findings have each of some texts, and none of the others.
func (m *monitored) awaitFindings(present, absent []string) (findings []doctor.Finding) {
	m.t.Helper()
	poll.NoError(m.t, func() (err error) {
		findings, err = m.examine()
		for i, text := range slices.Concat(present, absent) {
			found := slices.ContainsFunc(findings, func(f doctor.Finding) bool { return strings.Contains(f.Text, text) })
			if want := i < len(present); err == nil && found != want {
				return fmt.Errorf("got %+v, want a finding with %q: %t", findings, text, want)
			}
		}
		return err
	})
	return findings
}

func TestDoctorsRemediesWorkAsPrintedAndInTheirOrder(t *testing.T) {
	long.Test(t)
	t.Parallel()
	program.Troupe(t)
	c := Start(t, Direct(), Tiered(), Room(1), Racks("a", "b", "c", "a"), SuperUsers("ANONYMOUS"), Clocks(0, 3*time.Second),
		Set("auto.feature.upgrade.enable", "false"), Set("offsets.topic.num.partitions", "1"))
	odd := c.unusedNode()
	odd.spec.ObjectStore, odd.spec.Static["num.partitions"] = "", "2"
	odd.Start()
	m := &monitored{Cluster: c, admin: admin(t, c)}
	m.runRemedy("`troupe topic create strict --replication-factor 3 --set min.insync.replicas=3 --set segment.ms=100`" +
		"`troupe queue create jobs` `troupe group alter jobs --unset errors.deadletterqueue.topic.name`" +
		"`troupe cluster balance --pause` `troupe cluster drain 2`")
	// After the drain, which fails if the only replica is on node 2.
	m.runRemedy("`troupe topic create --replication-factor 1 --set min.insync.replicas=3 -- -capped`")
	lasting := []string{"share the host name", "can't reach the advertised host", "has no TLS", "there is no certificate",
		"racks are of unequal size", "num.partitions differs"}
	curable := []string{"a replication factor below 3 in -capped", "is capped at it", "acks=all fails", "the loss of rack",
		"records that keep failing", "node 2 is drained", "the balancer is paused", "the feature level is held", "a dead node",
		"a misspelled name", "not throttled", "--object-store is missing", "off the others",
		"fit into memory", "a short segment.ms in strict"}
	for _, f := range m.awaitFindings(slices.Concat(lasting, curable), nil) {
		m.runRemedy(f.Remedy)
		if config := printedConfig.FindStringSubmatch(f.Remedy); config != nil {
			for _, id := range f.Nodes {
				c.Node(id).spec.Static[config[1]] = config[2]
			}
		}
	}
	odd.spec.ObjectStore, c.Node(2).spec.Ahead = c.ObjectStore(), 0
	c.KillAll()
	c.StartAll()
	m.awaitNoFault()
	const noPoint = "has taken no restore point"
	for _, f := range m.awaitFindings(append(lasting, noPoint), curable) {
		if strings.Contains(f.Text, noPoint) {
			m.runRemedy(f.Remedy)
		}
	}
	m.awaitFindings(lasting, []string{noPoint})
}
