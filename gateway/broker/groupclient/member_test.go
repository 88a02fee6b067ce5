package groupclient

import (
	"testing"

	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
)

func TestSeekLastsOnlyWhileTheMemberKeepsItsPartition(t *testing.T) {
	own := []model.Partitions{{Topic: "t", Partitions: []int32{0}}}
	for name, c := range map[string]struct {
		status model.Status
		want   bool
	}{
		"kept":                    {model.Status{Delivery: 7, Messages: 2, Assignment: own}, true},
		"revoked":                 {model.Status{Delivery: 5, Revoking: own}, false},
		"lost and assigned again": {model.Status{Delivery: 5, Assignment: own, Lost: own}, false},
		"another session":         {model.Status{Delivery: 9000, Assignment: own}, false},
	} {
		m := &Member{status: model.Status{Delivery: 5}, sought: map[place]bool{{"t", 0}: true}}
		if m.forgetLost(&c.status); m.KeptSinceSeek("t", 0) != c.want {
			t.Errorf("%s: got %v, want %v", name, !c.want, c.want)
		}
	}
}

func TestSeekOutlastsOnlyEarlierLosses(t *testing.T) {
	m, o, ctx := withLog(t)
	own := []model.Partitions{{Topic: "t", Partitions: []int32{0}}}
	status := model.Status{Delivery: 5, Assignment: own} // the member has missed these deliveries
	o.Serve = func(r *groups.Request) {
		if q, seeks := r.Body.(*model.SeekRequest); seeks && q.OnlyLaterLosses {
			respond(r, &model.OffsetsAnswer{Delivery: 5, Offsets: []model.Position{{Topic: "t"}}})
		} else {
			r.Out.Respond(r.Reply, model.StatusEnd, &status, status.Error)
		}
	}
	if _, err := m.Seek(ctx, ann, nil); err != nil {
		t.Fatal(err)
	}
	if err := m.Touch(ctx, ann); err != nil || !m.KeptSinceSeek("t", 0) {
		t.Errorf("got error %v or a void position, want neither", err)
	}
	status.Lost, status.Error = own, model.ErrorOf(errTimeout)
	if err := m.Touch(ctx, ann); err == nil || m.KeptSinceSeek("t", 0) {
		t.Errorf("after a loss with an error: got error %v and a kept position: %v; want an error and false", err, m.KeptSinceSeek("t", 0))
	}
}
