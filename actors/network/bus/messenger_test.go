package bus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/remote"
)

// Two nodes whose only way to each other is the real bus.
func TestMessengerRequestCrossesBus(t *testing.T) {
	var buses []*bus.Bus
	var systems []*actors.System
	for id := msg.NodeID(1); id <= 2; id++ {
		b, err := bus.Start(bus.Options{Node: id, Cluster: "house", Secret: "s", Routes: "127.0.0.1:0", Log: zerolog.Nop()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Close)
		system := actors.NewSystem(actors.Options{Node: id, Log: zerolog.Nop()})
		f, err := remote.New(remote.Options{System: system, Node: id, Bus: b, Log: zerolog.Nop()})
		if err != nil {
			t.Fatal(err)
		}
		system.UseMessenger(f)
		buses, systems = append(buses, b), append(systems, system)
	}
	spec := actors.Spec{Name: msg.ControllerName, New: func() actors.Actor { return controller{} }}
	if _, err := systems[1].Spawn(spec); err != nil {
		t.Fatal(err)
	}
	if err := buses[0].SetPeers([]string{buses[1].RoutesAddress()}); err != nil {
		t.Fatal(err)
	}
	// A new route may lose messages, as the bus delivers at most once. The sender then gets an error.
	first, err := int64(0), error(kerr.RequestTimedOut)
	for tries := 0; errors.Is(err, kerr.RequestTimedOut) && tries < 3; tries++ {
		first, err = askForIDs(systems[0])
	}
	if err != nil || first != 4000 {
		t.Errorf("first id %d, %v", first, err)
	}
}

// askForIDs asks node 2's controller, as soon as there is a way: the two have to hear each other.
func askForIDs(from *actors.System) (first int64, err error) {
	q := &msg.AllocateProducerIDs{}
	done := make(chan error, 1)
	q.Done = func(err error) { done <- err }
	for from.At(2, msg.ControllerName).Post(q) != nil {
		time.Sleep(time.Millisecond)
	}
	err = <-done
	return q.First, err
}

// controller answers every request for producer ids alike.
type controller struct{}

func (controller) Started(*actors.Context) error { return nil }
func (controller) Idle(*actors.Context)          {}
func (controller) Stopped(*actors.Context)       {}

func (controller) Receive(_ *actors.Context, m msg.Message) {
	q := m.(*msg.AllocateProducerIDs)
	q.First = 4000
	q.Answer(nil)
}
