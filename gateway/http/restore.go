package http

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// TopicRestorer creates topics from restore points, in the background.
type TopicRestorer interface {
	// Begin calls ended with the result of a restore that it has started, before Status reports that result.
	Begin(topic string, q adminapi.Restore, ended func(error)) error
	Status(topic string) (adminapi.Restoring, error)
}

// maxRestoreBody is far more than the names and configs of one restore take.
const maxRestoreBody = 64 << 10

func (a *administration) beginRestore(w http.ResponseWriter, q *http.Request) {
	a.started(func(c *admin.Client, q *http.Request) (any, error) {
		var r adminapi.Restore
		if err := readStrictly(w, q, maxRestoreBody, &r); err != nil {
			return nil, msg.Errorf(kerr.InvalidRequest, "the request's body is not the expected JSON of at most %d bytes: %v",
				maxRestoreBody, err)
		}
		topic, client := q.PathValue("topic"), *clientOf(q)
		ended := func(err error) {
			change := audit.Change{Action: "restore-topic", Resource: audit.Topic, Name: topic, Err: err}
			a.audit.Record(&client, change.With("source=%s", r.Source).With("at=%s", r.At).WithConfigs(r.Configs))
			a.audit.Wait()
		}
		var err error
		if !r.SkipACLs {
			err = a.checkEscapedDenials(c.Image(), q, r.Source, topic)
		}
		if err == nil {
			err = a.restorer().Begin(topic, r, ended)
		}
		if err != nil {
			ended(err)
			return nil, err
		}
		return a.describeRestore(c, q)
	})(w, q)
}

func (a *administration) describeRestore(_ *admin.Client, q *http.Request) (any, error) {
	return a.restorer().Status(q.PathValue("topic"))
}
