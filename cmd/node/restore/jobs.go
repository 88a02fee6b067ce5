package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

const (
	// jobPatience is how long a job lasts without a request for its status.
	jobPatience = time.Minute
	maxJobs     = 8
)

// job restores one topic into a running cluster. Restorer.mu guards the fields from status on.
type job struct {
	request adminapi.Restore
	shown   progress
	expiry  clock.Timer
	cancel  func()
	status  adminapi.Restoring
	err     error
}

func (j *job) runs() bool { return !j.status.Done && j.err == nil }

// Begin starts to restore a topic under a name, unless the same request is being carried out already. If it has started a restore,
// it calls ended with the result, before Status reports that.
func (r *Restorer) Begin(name string, q adminapi.Restore, ended func(error)) error {
	if err := r.checkRequest(name, &q); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	running := slices.DeleteFunc(slices.Collect(maps.Values(r.jobs)), func(j *job) bool { return !j.runs() })
	switch old := r.jobs[name]; {
	case old != nil && old.runs() && reflect.DeepEqual(old.request, q):
		return nil
	case old != nil && old.runs():
		return msg.Errorf(kerr.TopicAlreadyExists, "another restore is creating topic %s; it ends %s after its command, or "+
			"choose another name with --as", name, jobPatience)
	case len(running) >= maxJobs:
		return msg.Errorf(kerr.ThrottlingQuotaExceeded, "restoring topic %s: this node is restoring %d topics already; try again later",
			name, maxJobs)
	}
	ctx, cancel := context.WithCancel(r.o.Context)
	j := &job{request: q, cancel: cancel, status: adminapi.Restoring{Source: q.Source, Topic: name}}
	r.jobs[name] = j
	r.extend(name, j)
	go func() {
		err := r.runJob(ctx, name, j)
		r.o.Log.Info().Err(err).Str("topic", name).Str("source", q.Source).Msg("the restore of a topic has ended")
		ended(err)
		r.locked(func() { j.status.Done, j.err, j.request = err == nil, err, adminapi.Restore{} })
	}()
	return nil
}

func (r *Restorer) checkRequest(name string, q *adminapi.Restore) error {
	image := r.o.Admin.Image()
	if err := errors.Join(msg.CheckTopicName(name), msg.CheckTopicName(q.Source), At(q.At).Check()); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "restoring topic %.255q as %.255q: %v", q.Source, name, err)
	}
	switch _, exists := image.Topic(name); {
	case msg.InternalTopic(name) || msg.InternalTopic(q.Source):
		return msg.Errorf(kerr.InvalidTopicException, "restoring topic %s as %s: internal topics are restored only with the whole "+
			"cluster, by `troupe serve --restore-from`", q.Source, name)
	case exists && q.Groups:
		return msg.Errorf(kerr.TopicAlreadyExists, "topic %s exists, and a restore overwrites nothing, so no groups were restored: choose "+
			"another name with --as, or delete the topic first if it is only what an interrupted restore has left", name)
	case exists:
		return msg.Errorf(kerr.TopicAlreadyExists, "topic %s exists, and a restore overwrites nothing: choose another name with --as", name)
	case image.StorageID() == "":
		return msg.Errorf(kerr.InvalidRequest, "restoring topic %s: the cluster has no --object-store, and so no restore points", name)
	}
	return nil
}

// extend is called with mu held.
func (r *Restorer) extend(name string, j *job) {
	if j.expiry != nil {
		j.expiry.Stop()
	}
	j.expiry = r.o.Admin.Clock.AfterFunc(jobPatience, func() {
		j.cancel()
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.jobs[name] == j {
			delete(r.jobs, name)
		}
	})
}

// Status returns the progress of the last restore under a name, or why it has failed.
func (r *Restorer) Status(name string) (adminapi.Restoring, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.jobs[name]
	if j == nil {
		return adminapi.Restoring{}, msg.Errorf(kerr.ResourceNotFound,
			"this node is not restoring topic %.255q; if it was restarted, and the topic does not exist, begin again", name)
	}
	r.extend(name, j)
	s := j.status
	s.Downloaded, s.Retrying = j.shown.downloaded.Load(), j.shown.waitingFor()
	return s, j.err
}

func (r *Restorer) runJob(ctx context.Context, name string, j *job) (err error) {
	t := &topicRestore{Restorer: r, name: name, allowGaps: j.request.AllowGaps, shown: &j.shown}
	if t.id, err = admin.NewTopicID(); err != nil {
		return err
	}
	var warnings []string
	var groups []adminapi.RestoredGroup
	readAll := ByReading(ctx, r.o.Store) // which keeps its progress over the attempts
	err = r.retry(ctx, t.shown, func() (err error) {
		if err = t.findSource(ctx, &j.request); err == nil {
			warnings, err = t.review(ctx, &j.request, readAll)
		}
		if err == nil && j.request.Groups {
			var gaps []string
			groups, gaps, err = t.readGroups(ctx)
			warnings = append(warnings, gaps...)
		}
		return t.explain(err)
	})
	if err != nil {
		return err
	}
	if name == msg.SchemasTopic {
		lost, err := t.skipLostSchemaIDs(ctx)
		if err != nil {
			return t.explain(err)
		}
		warnings = append(warnings, lost)
	}
	r.locked(func() {
		s := &j.status
		s.Point, s.Partitions, s.Bytes, s.Warnings = t.point.ID, len(t.source.Partitions), t.bytes(), warnings
	})
	placeTogether(t)
	if err := t.run(ctx); err != nil {
		return err
	}
	for number, log := range t.logs {
		for _, gap := range log.Gaps {
			warnings = append(warnings, describeGap(name, int32(number), gap))
		}
		for _, hidden := range log.Hidden {
			warnings = append(warnings, describeHidden(name, int32(number), hidden))
		}
	}
	for _, d := range t.unsalvaged() {
		warnings = append(warnings, "some records may be lost, and consumers would stop there: "+d.String())
	}
	r.locked(func() { j.status.Warnings, j.status.Groups = warnings, groups })
	return nil
}

// findSource chooses the newest of the requested points that has the topic.
func (t *topicRestore) findSource(ctx context.Context, q *adminapi.Restore) error {
	among := choice{topic: q.Source, anyID: q.At != "", cluster: t.o.Admin.Image().ClusterID(), flag: "--at "}
	declared, err := among.list(ctx, t.o.Store, At(q.At))
	if err != nil {
		return err
	}
	t.point, err = among.choose(ctx, t.o.Store, declared)
	if err != nil {
		return err
	}
	if t.point == nil {
		return msg.Errorf(kerr.ResourceNotFound, "no restore point from %s to %s has a topic %s: check the name, and any --at",
			declared[0].ID, declared[len(declared)-1].ID, q.Source)
	}
	t.source, _ = t.point.image.Topic(q.Source)
	if t.point.excludes(t.source) {
		return msg.Errorf(kerr.ResourceNotFound, "topic %s was excluded from restore point %s: try an earlier one with --at", q.Source,
			t.point.ID)
	}
	t.configs = t.point.configsOf(t.source, kinds.Backup)
	t.defaults().InheritCleanup(t.configs)
	t.noteHistoryStarts()
	maps.Copy(t.configs, q.Configs)
	return nil
}

// review returns how the topic will differ from its source, or an error if it can't be restored.
func (t *topicRestore) review(ctx context.Context, q *adminapi.Restore, readAll ObjectCheck) ([]string, error) {
	warnings, err := t.adjustRetention(q.Configs)
	if err != nil {
		return nil, err
	}
	check := func() error {
		_, err := t.request(ctx, nil)
		return err
	}
	if err := check(); err != nil {
		return nil, err
	}
	rejected, err := t.defaults().InheritOthers(t.configs, check)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, slices.Sorted(maps.Values(rejected))...)
	losses, err := t.reviewLosses(ctx, q.AcceptLoss, readAll)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, losses...)
	if t.refersToStore() && !t.allowGaps {
		warnings = append(warnings, unreadObjects)
	}
	for _, key := range slices.Sorted(maps.Keys(t.point.image.Overrides(msg.TopicResource, q.Source))) {
		if _, kept := t.configs[key]; !kept {
			warnings = append(warnings, fmt.Sprintf("the config %s is left out", key))
		}
	}
	return warnings, nil
}

// reviewLosses returns warnings for the accepted losses that stay in a tiered topic, or an error for all others.
func (t *topicRestore) reviewLosses(ctx context.Context, accepted bool, readAll ObjectCheck) (warnings []string, _ error) {
	if t.allowGaps && !t.staysInStore() { // the download finds them
		return nil, nil
	}
	if t.allowGaps { // a listing reveals no corrupt block
		damage, err := t.point.Check(ctx, t.o.Store, []*metadata.Topic{t.source}, readAll)
		t.planSalvage(damage)
		return nil, err
	}
	damage, err := t.point.checkListed(ctx, t.o.Store, t.source)
	if err != nil || len(damage) == 0 {
		return nil, err
	}
	for _, d := range damage {
		if !d.Restorable || !t.staysInStore() {
			return nil, msg.Errorf(kerr.InvalidRecord, "restore point %s has lost records: %s; %s", t.point.ID, d, lossRemedy)
		}
		warnings = append(warnings, "some records are lost, and can't be read: "+d.String())
	}
	if !accepted {
		return nil, msg.Errorf(kerr.InvalidRecord, "restore point %s has lost records: %s; %s, which downloads their partitions; with "+
			"--accept-loss, nothing is downloaded, and consumers stop at the loss", t.point.ID, damage[0], lossRemedy)
	}
	return append(warnings, fmt.Sprintf("consumers will stop at lost records: to get those after them, delete topic %s, and restore it "+
		"again with --at %s --allow-gaps", t.name, t.point.ID)), nil
}
