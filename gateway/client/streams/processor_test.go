package streams_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

type (
	textProcessor = streams.Processor[string, string, string, string]
	textContext   = streams.Context[string, string, string]
	textRecord    = streams.Record[string, string]
	textTimer     = streams.Timer[string]
)

// obey runs commands like "set:KEY:TIME", with commas between them. Those after "then" are stored, and run by the key's next timer.
func obey(p *textContext, key, commands string) (err error) {
	commands, later, _ := strings.Cut(commands, "then,")
	if later != "" {
		err = p.Put(key, later)
	}
	for command := range strings.FieldsFuncSeq(commands, func(c rune) bool { return c == ',' }) {
		words := append(strings.Split(command, ":"), "", "")
		at, _ := strconv.ParseInt(words[2], 10, 64)
		timer := textTimer{Key: words[1], At: time.UnixMilli(at), WallClock: strings.HasSuffix(words[0], "clock")}
		switch strings.TrimSuffix(words[0], "clock") {
		case "set":
			err = errors.Join(err, p.SetTimer(timer))
		case "cancel":
			err = errors.Join(err, p.CancelTimer(timer))
		case "emit":
			err = errors.Join(err, p.Emit(textRecord{Key: key, Value: fmt.Sprint(p.StreamTime().UnixMilli(), "/", p.Now().UnixMilli())}))
		case "bad":
			return errBadValue
		}
	}
	return err
}

var obedient = textProcessor{
	State:    serde.String(),
	OnRecord: func(_ context.Context, p *textContext, r textRecord) error { return obey(p, r.Key, r.Value) },
	OnTimer: func(_ context.Context, p *textContext, timer textTimer) error {
		commands, _, err := p.Get(timer.Key)
		fired := textRecord{Key: timer.Key, Value: map[bool]string{false: "timer", true: "clock"}[timer.WallClock], Time: timer.At}
		return errors.Join(err, p.Delete(timer.Key), p.Emit(fired), obey(p, timer.Key, commands))
	},
}

func driveProcessor(t *testing.T, p textProcessor, opts ...streams.Option) driven {
	return drive(t, func(t *streams.Topology) { streams.Process(textsOf(t, "in"), "p", p).To(outTopic) }, opts...)
}

func TestTimersFireOnceInOrderWhenStreamTimeReachesThem(t *testing.T) {
	d := driveProcessor(t, obedient)
	d.send("in a=set:a:30,set:c:20,set:b:20,set:b:20,set:a:10,set:d:15,cancel:d:15,cancel:e:1@1")
	d.advance(time.Hour)
	d.send("in a=x@9")
	d.send("in a=x@10", "a=timer@10")
	d.send("in a=emit@40", "a=40/3600000@40", "b=timer@20", "c=timer@20", "a=timer@30")
	d.send("in a=set:a:5,emit@2", "a=40/3600000@40", "a=timer@5")
	d.send("in -=emit@50")
	d.wantCount(streams.EventNull, "p", 1)
	d.wantEntries(0)
}

func TestTimersSetAndCancelTimers(t *testing.T) {
	d := driveProcessor(t, obedient)
	d.send("in a=set:a:10,set:b:20,set:c:30,set:d:40,then,set:e:5,set:f:25,set:g:51,cancel:c:30@1")
	d.send("in b=then,set:b:20@1")
	d.send("in a=x@50", "a=timer@10", "e=timer@5", "b=timer@20", "b=timer@20", "f=timer@25", "d=timer@40")
	d.send("in a=x@51", "g=timer@51")
	d.send("in a=set:a:60,set:b:60,then,cancel:b:60@52")
	d.send("in a=x@60", "a=timer@60")
	d.wantEntries(0)
}

func TestWallClockTimersIgnoreStreamTime(t *testing.T) {
	d := driveProcessor(t, obedient)
	d.send("in a=setclock:a:10,setclock:b:10,cancelclock:b:10,setclock:c:20,cancel:c:20,then,set:d:7@500")
	d.advance(9 * milli)
	d.advance(milli, "a=clock@10", "d=timer@7")
	d.advance(time.Hour, "c=clock@20")
	d.wantEntries(0)
}

func TestSilenceFiresTimersOfEventTime(t *testing.T) {
	d := driveProcessor(t, obedient, streams.CloseAfterSilence(5*milli))
	d.send("in a=set:a:110@100")
	d.advance(9 * milli)
	d.advance(milli, "a=timer@110")
}

func TestMoreTimersThanTheBudgetFireInOrder(t *testing.T) {
	d := driveProcessor(t, obedient)
	var commands, want []string
	for n := range 2*streams.SweepBudget + 1 {
		commands, want = append(commands, fmt.Sprint("set:a:", n+1)), append(want, fmt.Sprint("a=timer@", n+1))
	}
	d.send("in a=setclock:b:1," + strings.Join(commands, ",") + "@0")
	d.send("in a=x@9999", want...)
	d.wantEntries(1)
}

func TestMisuseOfAProcessorStopsItEvenIfFailuresAreSkipped(t *testing.T) {
	for command, want := range map[string]string{"set:a:1": "set OnTimer", "then,x": "set State"} {
		d := driveProcessor(t, textProcessor{OnRecord: obedient.OnRecord}, streams.SkipFailed())
		wantErrorWith(t, d.Publish(parseMessage("in a="+command+"@1")), want)
	}
	wantErrorWith(t, driveProcessor(t, obedient).Publish(parseMessage("in a=set:a:-1@1")), "setting a timer: invalid event time")
}
