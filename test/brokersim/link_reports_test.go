package brokersim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/long"
)

func TestDenialThatIsOlderThanItsTopicIsCopiedBeforeIt(t *testing.T) {
	recordACLs := func(o *options) { o.configs = map[string]string{"authorizer.mode": "record"} }
	withLink(t, func(ctx context.Context, s *switchovers) error {
		source, target := kadm.NewClient(s.clients[s.active]), kadm.NewClient(s.clients[s.active.other])
		for n := range 4 {
			topic := fmt.Sprint("secrets-", n)
			_, denyErr := source.CreateACLs(ctx, denial(topic))
			_, err := source.CreateTopic(ctx, 1, 3, nil, topic)
			if err := errors.Join(denyErr, err, s.awaitPartitions(ctx, n+2)); err != nil {
				return err
			}
			if got, err := target.DescribeACLs(ctx, denial(topic)); err != nil || len(got[0].Described) != 1 {
				return fmt.Errorf("got the ACLs %+v, %v, want the DENY of %s", got, err, topic)
			}
		}
		return nil
	}, recordACLs)
}

func denial(topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Deny("User:bob").DenyHosts("*").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
}

// The target can't store ACLs, as their mode is off there.
func TestErrorOfTheACLsIsNamedAtOnceAndHoldsUpOnlyTopicsWithADeny(t *testing.T) {
	recordInEast := func(o *options) {
		if o.id == "east" {
			o.configs = map[string]string{"authorizer.mode": "record"}
		}
	}
	withLink(t, func(ctx context.Context, s *switchovers) error {
		if err := s.awaitPartitions(ctx, 1); err != nil {
			return err
		}
		source := kadm.NewClient(s.clients[s.active])
		_, denyErr := source.CreateACLs(ctx, denial("secrets"))
		_, secretErr := source.CreateTopic(ctx, 1, 3, nil, "secrets")
		_, err := source.CreateTopic(ctx, 1, 3, nil, "timetable") // a link creates topics in the order of their names
		target := kadm.NewClient(s.clients[s.active.other])
		err = errors.Join(denyErr, secretErr, err, persist(func() error {
			copies, err := target.ListTopics(ctx, "timetable")
			return errors.Join(err, copies.Error())
		}))
		if err != nil {
			return err
		}
		if copies, err := target.ListTopics(ctx, "secrets"); err != nil || copies.Has("secrets") {
			return fmt.Errorf("got the topics %v and the error %v, want no copy without its DENY", copies.Names(), err)
		}
		status, err := s.reversal().Target.Link(ctx, "dr")
		if got, want := strings.Join(status.Problems, "; "), "ACLs: the ACLs are not copied"; !strings.Contains(got, want) {
			return fmt.Errorf("got the problems %q and the error %v, want %q", got, err, want)
		}
		if err := s.clients[s.active].ProduceSync(ctx, &kgo.Record{Topic: "timetable"}).FirstErr(); err != nil {
			return err
		}
		return persist(func() error {
			ends, err := target.ListEndOffsets(ctx, "timetable")
			if got := ends["timetable"][0].Offset; got != 1 {
				return fmt.Errorf("the end of the copy: got %d, %v, want 1", got, err)
			}
			return nil
		})
	}, recordInEast)
}

func shortRetention(o *options) {
	if o.id == "west" {
		o.knobs.skew = 0 // it may exceed the retention
		o.configs = map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "1000"}
	}
}

func TestOffsetOfAQuietPartitionIsRenewedAfterEachTenthOfItsRetention(t *testing.T) {
	long.Test(t)
	const seconds, renewals = 80, 80 / 6
	withLink(t, func(ctx context.Context, s *switchovers) error {
		if _, err := s.copyOffset(ctx, s.clients[s.active], "billing"); err != nil {
			return err
		}
		target := kadm.NewClient(s.clients[s.active.other])
		before, beforeErr := countGroupRecords(ctx, target)
		for began := time.Now(); time.Since(began) < seconds*time.Second; time.Sleep(250 * time.Millisecond) {
			if got, err := target.FetchOffsets(ctx, "billing"); err == nil && len(got) == 0 {
				return fmt.Errorf("got no offset after %v, want the one that the source still has", time.Since(began))
			}
		}
		after, err := countGroupRecords(ctx, target)
		if err = errors.Join(err, beforeErr); err != nil || after-before < renewals/2 || after-before > renewals+1 {
			return fmt.Errorf("got %d commits, %v, want %d to %d", after-before, err, renewals/2, renewals+1)
		}
		return nil
	}, shortRetention)
}

func countGroupRecords(ctx context.Context, admin *kadm.Client) (count int64, _ error) {
	ends, err := admin.ListEndOffsets(ctx, "__consumer_offsets")
	ends.Each(func(end kadm.ListedOffset) { count += end.Offset })
	return count, errors.Join(err, ends.Error())
}

func TestPauseNamesOnlyTheNodeThatHasNotConfirmedIt(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		west := s.active.other
		var outcome linkapi.Outcome
		pause := func() (err error) {
			outcome, err = s.reversal().Target.ChangeLink(ctx, "dr", linkapi.Pause, linkapi.Change{})
			return err
		}
		if err := pause(); err != nil || len(outcome.Warnings) > 0 {
			return fmt.Errorf("while all nodes respond: got %+v, %v, want no warning", outcome, err)
		}
		west.onSimulation(func() { west.PowerLoss(3) })
		const want = "node 3 has not confirmed the pause"
		if err := persist(pause); err != nil || len(outcome.Warnings) != 1 || !strings.HasPrefix(outcome.Warnings[0], want) {
			return fmt.Errorf("got %+v, %v, want one warning, %q", outcome, err, want)
		}
		return nil
	})
}

func TestStatusAndFailoverSayHowOldTheListOfTopicsIs(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		target := s.reversal().Target
		checkAge := func(least, most float64) error {
			status, statusErr := target.Link(ctx, "dr")
			outcome, err := target.ChangeLink(ctx, "dr", linkapi.Failover, linkapi.Change{DryRun: true})
			for _, age := range []*float64{status.TopicsAgeSeconds, outcome.TopicsAgeSeconds} {
				if age == nil || *age < least || *age > most {
					return fmt.Errorf("got %q, %v, want %v to %v seconds", linkapi.DescribeTopicsAge(age), errors.Join(statusErr, err),
						least, most)
				}
			}
			return nil
		}
		time.Sleep(10 * time.Second)
		if err := checkAge(0, 8); err != nil {
			return err
		}
		if _, err := target.ChangeLink(ctx, "dr", linkapi.Pause, linkapi.Change{}); err != nil {
			return err
		}
		time.Sleep(10 * time.Second)
		return checkAge(10, 20)
	})
}
