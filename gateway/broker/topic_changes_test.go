package broker

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/validate"
)

// mutedController holds the requests that it gets, until a test answers them.
type mutedController struct {
	msg.Directory
	requests []admin.Request
}

func (c *mutedController) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 2}, true
}

func (c *mutedController) Post(m msg.Message) error {
	c.requests = append(c.requests, m.(admin.Request))
	return nil
}

// newAdministeredBroker returns a broker in a cluster in which users may change one partition per second.
func newAdministeredBroker(cluster metadatatest.Builder) (*Broker, *mutedController) {
	limit := metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: "controller_mutation_rate", Value: 1}
	image, virtual, c := cluster.Apply(limit).Image(), clock.NewVirtual(time.Unix(1000, 0)), &mutedController{}
	o := Options{Node: 1, Image: func() *metadata.Image { return image }, Directory: c, Leaders: leaders.NewWatch(virtual), Clock: virtual,
		At: func(msg.NodeID, string) msg.Target { return c }, Quotas: quota.New(virtual, nil), Configs: validate.NewConfigs(1, nil)}
	o.Quotas.Apply(image)
	o.Admin = admin.New(admin.Options{At: o.At, Directory: c, Image: o.Image, Clock: virtual})
	return New(o), c
}

func TestNewTopicsAreChargedToTheMutationQuota(t *testing.T) {
	b, controller := newAdministeredBroker(metadatatest.New(t))
	var got []model.TopicResult
	q := model.NewTopics{Topics: []model.NewTopic{{Name: "first", Partitions: 100}, {Name: "second"}}}
	ann := &auth.Client{Principal: auth.User("ann")}
	b.CreateTopics(ann, nil, q, func(r model.TopicResults, _ []msg.TopicID, _ error) { got = r.Topics })
	sent := controller.requests[0].(*msg.CreateTopics)
	sent.Answer(nil)
	if len(sent.Topics) != 1 || len(got) != 2 || got[0].Error != nil || got[1].Error == nil ||
		got[1].Error.Code != kerr.ThrottlingQuotaExceeded.Code {
		t.Errorf("the controller got %d topics, and the client %+v; want 1, and THROTTLING_QUOTA_EXCEEDED for the second", len(sent.Topics),
			got)
	}
}

func TestChangedPartitionsAreChargedToTheMutationQuota(t *testing.T) {
	const partitions = 100
	b, controller := newAdministeredBroker(metadatatest.New(t).Topic("t", msg.TopicID{2}, partitions))
	var got []model.TopicResult
	done := func(r model.TopicResults, _ error) { got = r.Topics }
	grow := func(validateOnly bool) func(*auth.Client) {
		q := model.NewTopics{Topics: []model.NewTopic{{Name: "t", Partitions: 2 * partitions}}, ValidateOnly: validateOnly}
		return func(c *auth.Client) { b.CreatePartitions(c, nil, q, done) }
	}
	for _, test := range []struct {
		name    string
		send    func(*auth.Client)
		charged bool
	}{
		{"deleting", func(c *auth.Client) { b.DeleteTopics(c, nil, model.Names{Names: []string{"t"}}, done) }, true},
		{"adding", grow(false), true},
		{"validating", grow(true), false},
	} {
		for attempt, want := range []bool{false, test.charged} {
			got = nil
			test.send(&auth.Client{Principal: auth.User(test.name)})
			controller.requests[len(controller.requests)-1].Slot().Answer(nil)
			if len(got) != 1 || (got[0].Error != nil) != want || want && got[0].Error.Code != kerr.ThrottlingQuotaExceeded.Code {
				t.Errorf("%s, attempt %d: got %+v, want THROTTLING_QUOTA_EXCEEDED: %v", test.name, attempt+1, got, want)
			}
		}
	}
}

func TestCreationsInFlightAreBoundedPerPrincipal(t *testing.T) {
	b, controller := newAdministeredBroker(metadatatest.New(t))
	ensure := func(user string) (got error) {
		b.EnsureTopic(&auth.Client{Principal: auth.User(user)}, "missing", func(err error) { got = err })
		return got
	}
	for range maxAdministering {
		if err := ensure("ann"); err != nil {
			t.Fatalf("within the limit: got %v, want the request to wait", err)
		}
	}
	if err := ensure("ann"); !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		t.Errorf("beyond the limit: got %v, want THROTTLING_QUOTA_EXCEEDED", err)
	}
	if err := ensure("bob"); err != nil {
		t.Errorf("another user: got %v, want the request to wait", err)
	}
	for _, q := range controller.requests {
		q.Refuse(kerr.PolicyViolation)
	}
	if got := b.administering.InUse(); got != 0 {
		t.Errorf("after the responses: %d slots are in use, want 0", got)
	}
}
