//go:build e2e

package links

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/poll"
)

// feature is a part of the application of the differential test. In each round it changes its kind of state, and returns what it has
// observed of the earlier rounds. It keeps nothing but in the cluster. n is a random number below 1000.
type feature struct {
	kind *kinds.Kind
	step func(s secureSite, round, n int) any
}

var features = []feature{
	{kinds.Records, transact}, {kinds.Topics, replaceTopic}, {kinds.LogStarts, purge}, {kinds.TopicConfigs, configureTopic},
	{kinds.Indexes, writeOnce}, {kinds.Delays, remind}, {kinds.Schemas, evolve}, {kinds.Offsets, checkpoint},
	{kinds.DeletedOffsets, replaceGroup}, {kinds.GroupConfigs, configureGroups}, {kinds.Queues, growQueue}, {kinds.Jobs, workJobs},
	{kinds.ACLs, replaceReader}, {kinds.Quotas, replaceQuota}, {kinds.Users, replaceUser},
}

func (s secureSite) install() {
	for _, topic := range []string{orders, "journal", "purged", "configured", "typed", "grown", "jobs"} {
		s.create(topic, 1)
	}
	s.produce(orders, "a", "b", "c")
	s.create("unique", 1, "message.id.window.ms=3600000")
	s.create("keyed", 1, "conditional.writes=key")
	s.create("due", 1, "troupe.delay.source=staged")
	s.create("staged", 1, "troupe.delay.target=due")
	check(s.t, s.post("/events/due?delay_ms=86400000", "tomorrow"))
	s.create("dlq.jobs", 1, configs.AcceptsDeadLetters+"=true")
	s.configureGroup("workers", lettersTo("dlq.jobs"))
	for group, topic := range map[string]string{"workers": "jobs", "growers": "grown"} {
		poll.NoError(s.t, func() error { return overview.SetShareStarts(s.ctx(), s.admin, group, offsetIn(topic, 0, "")) })
	}
	s.produce("grown", "first")
}

func offsetIn(topic string, at int, metadata string) kadm.Offsets {
	return kadm.Offsets{topic: {0: {Topic: topic, At: int64(at), LeaderEpoch: -1, Metadata: metadata}}}
}

func (s *site) configureGroup(group string, set map[string]string, unset ...string) {
	s.t.Helper()
	check(s.t, kafkaclient.AlterGroupConfigs(s.ctx(), s.client, group, set, unset))
}

func (s *site) groupConfigs(group string) map[string]string {
	own, err := kafkaclient.OwnConfigsOfGroup(s.ctx(), s.client, group)
	check(s.t, err)
	return own
}

func (s *site) deleteBefore(topic string, offset int) {
	deleted, err := s.admin.DeleteRecords(s.ctx(), offsetIn(topic, offset, ""))
	check(s.t, errors.Join(err, deleted.Error()))
}

// awaitValue returns the values of a topic once it has a certain one.
func (s *site) awaitValue(topic, want string) (values []string) {
	poll.NoError(s.t, func() error {
		values = valuesOf(s.read(topic))
		return equal(fmt.Sprintf("%s is among %v", want, values), slices.Contains(values, want), true)
	})
	return values
}

func transact(s secureSite, round, n int) any {
	value := fmt.Sprint(round, "-", n)
	check(s.t, s.begin("journal", "aborted").EndTransaction(s.ctx(), kgo.TryAbort))
	check(s.t, s.begin("journal", value).EndTransaction(s.ctx(), kgo.TryCommit))
	return s.awaitValue("journal", value)
}

func replaceTopic(s secureSite, round, n int) (seen any) {
	if last := fmt.Sprint("daily-", round-1); round > 0 {
		read := s.read(last)
		seen = fmt.Sprint(len(read), valuesOf(read))
		s.deleteTopic(last)
	}
	s.create(fmt.Sprint("daily-", round), int32(1+n%2))
	s.produce(fmt.Sprint("daily-", round), fmt.Sprint(n))
	return seen
}

func purge(s secureSite, round, n int) any {
	seen := regexp.MustCompile(`"offset": ?\d+`).FindAllString(s.get("/events/purged"), -1)
	s.produce("purged", "a", "b", "c")
	s.deleteBefore("purged", 3*round+n%3)
	return seen
}

func configureTopic(s secureSite, round, n int) any {
	names := []string{"max.message.bytes", "retention.ms"}
	seen, err := kafkaclient.ConfigsOfTopic(s.ctx(), s.admin, "configured")
	check(s.t, errors.Join(err, s.alter("configured", names[round%2], fmt.Sprint(900_000+n)), s.alter("configured", names[1-round%2], "")))
	return []string{*seen[names[0]].Value, *seen[names[1]].Value}
}

// writeOnce repeats the writes of all earlier rounds.
func writeOnce(s secureSite, round, _ int) any {
	for n := range round + 1 {
		id := fmt.Sprint(n)
		status, response := s.request("POST", "/events/unique", id, "Idempotency-Key", id)
		check(s.t, equal("the status of "+response, status/100, 2))
		status, response = s.request("POST", "/events/keyed?key="+id, id, "Troupe-If-Key-Absent", "true")
		check(s.t, equal("the success of "+response, status/100 == 2, n == round))
	}
	return [][]string{valuesOf(s.read("unique")), valuesOf(s.read("keyed"))}
}

func remind(s secureSite, round, _ int) any {
	check(s.t, s.post("/events/due?delay_ms=1", round))
	return [][]string{s.awaitValue("due", fmt.Sprint(round)), valuesOf(s.read("staged"))}
}

// evolve observes the schemas with which the records decode, and not their ids.
func evolve(s secureSite, round, n int) any {
	var registered struct{ ID uint32 }
	poll.NoError(s.t, func() error {
		schema := s.encode(object{"type": "enum", "name": fmt.Sprint("E", round), "symbols": []string{fmt.Sprint("S", n)}})
		status, response := s.request("POST", fmt.Sprintf("/subjects/typed-%d/versions", round),
			string(s.encode(object{"schema": string(schema)})))
		return errors.Join(equal(response, status, http.StatusOK), json.Unmarshal([]byte(response), &registered))
	})
	s.produce("typed", string(binary.BigEndian.AppendUint32([]byte{0}, registered.ID))+"\x00")
	var seen []string
	for _, value := range valuesOf(s.read("typed")) {
		seen = append(seen, s.get(fmt.Sprintf("/schemas/ids/%d/schema", binary.BigEndian.Uint32([]byte(value[1:])))))
	}
	return seen
}

// position returns the offset of a group in orders with its metadata, or "".
func (s *site) position(group string) (seen string) {
	poll.NoError(s.t, func() error {
		offsets, err := s.admin.FetchOffsets(s.ctx(), group)
		if o, exists := offsets.Lookup(orders, 0); exists {
			seen = fmt.Sprint(o.At, " ", o.Metadata)
		}
		return err
	})
	return seen
}

func checkpoint(s secureSite, round, n int) any {
	seen := []string{s.position("standing"), s.position("jumping")}
	check(s.t, s.admin.CommitAllOffsets(s.ctx(), "standing", offsetIn(orders, 1, fmt.Sprint(round))))
	s.commit("jumping", orders, int64(n%4))
	return seen
}

func replaceGroup(s secureSite, round, n int) any {
	var seen []string
	for earlier := range round {
		seen = append(seen, s.position(fmt.Sprint("run-", earlier)))
	}
	s.commit(fmt.Sprint("run-", round), orders, 2)
	if last := fmt.Sprint("run-", round-1); round > 0 && n%2 == 0 {
		_, err := s.admin.DeleteGroup(s.ctx(), last)
		check(s.t, err)
	} else if round > 0 {
		deleted, err := anygroup.DeleteOffsets(s.ctx(), s.admin, last, kadm.TopicsSet{orders: {0: {}}})
		check(s.t, errors.Join(err, deleted.Error()))
	}
	return seen
}

func configureGroups(s secureSite, round, n int) any {
	var seen []any
	names := []string{"consumer.session.timeout.ms", "share.record.lock.duration.ms"}
	for _, group := range []string{"standing", "never-used"} {
		seen = append(seen, s.groupConfigs(group))
		s.configureGroup(group, map[string]string{names[round%2]: fmt.Sprint(50_000 + n)}, names[1-round%2])
	}
	return seen
}

type job struct {
	Receipt           string
	Partition, Offset int
	Count             int `json:"delivery_count"`
}

// take returns the next jobs, of which there must be some.
func (s *site) take(group, topic string) []job {
	var taken struct{ Jobs []job }
	poll.NoError(s.t, func() error {
		_, response := s.request("POST", "/queues/"+group+"/take/"+topic+"?limit=100&wait=5&worker=w", "")
		err := json.Unmarshal([]byte(response), &taken)
		return errors.Join(err, equal("there are jobs in "+response, len(taken.Jobs) > 0, true))
	})
	return taken.Jobs
}

func (s *site) finish(group, outcome string, j job) string {
	if status, response := s.request("POST", "/queues/"+group+"/"+outcome+"/"+j.Receipt, ""); status/100 != 2 {
		s.t.Fatalf("%s %+v: got %d %s, want success", outcome, j, status, response)
	}
	return fmt.Sprintf("%d:%d#%d", j.Partition, j.Offset, j.Count)
}

// growQueue leaves a job in a partition that no worker has fetched.
func growQueue(s secureSite, round, _ int) any {
	var seen []string
	for _, j := range s.take("growers", "grown") {
		seen = append(seen, s.finish("growers", "accept", j))
	}
	grown, err := s.admin.UpdatePartitions(s.ctx(), round+2, "grown")
	check(s.t, errors.Join(err, grown.Error()))
	poll.NoError(s.t, func() error { return s.post(fmt.Sprint("/events/grown?partition=", round+1), round) })
	return seen
}

// workJobs never finishes the first job, so all others are finished after the start offset.
func workJobs(s secureSite, round, _ int) any {
	s.produce("jobs", "a", "b", fmt.Sprint("poison-", round))
	var taken []job
	for !slices.ContainsFunc(taken, func(j job) bool { return j.Offset == 3*round+2 }) {
		taken = append(taken, s.take("workers", "jobs")...)
	}
	var seen []string
	for _, j := range taken {
		seen = append(seen, s.finish("workers", cmp.Or(map[int]string{0: "release", 3*round + 2: "reject"}[j.Offset], "accept"), j))
	}
	poll.NoError(s.t, func() error { // until the dead letter is known to be written
		return equal("the lag", overview.ShareLag(overview.ShareOffsets(s.ctx(), s.admin, "workers")["workers"].Offsets["jobs"]), 1)
	})
	return [][]string{seen, valuesOf(s.read("dlq.jobs"))}
}

func replaceReader(s secureSite, round, _ int) any {
	seen := s.readers()
	s.grant(reader(fmt.Sprint("reader-", round)))
	if round > 0 {
		s.revoke(reader(fmt.Sprint("reader-", round-1)))
	}
	return seen
}

func replaceQuota(s secureSite, round, n int) any {
	described, err := s.admin.DescribeClientQuotas(s.ctx(), false, nil)
	check(s.t, err)
	seen, names := map[string]float64{}, []string{"producer_byte_rate", "consumer_byte_rate"}
	for _, q := range described {
		for _, v := range q.Values {
			seen[v.Key] = v.Value
		}
	}
	altered, err := s.admin.AlterClientQuotas(s.ctx(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: names[round%2], Value: float64(1000 + n)}, {Key: names[1-round%2], Remove: true}}}})
	check(s.t, err)
	check(s.t, altered[0].Err)
	return seen
}

func (s secureSite) deleteUser(user string) {
	deleted, err := s.admin.AlterUserSCRAMs(s.ctx(), []kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha256}}, nil)
	check(s.t, errors.Join(err, deleted.Error()))
}

func replaceUser(s secureSite, round, _ int) any {
	users, err := s.admin.DescribeUserSCRAMs(s.ctx())
	check(s.t, err)
	if round > 0 {
		s.awaitLogin("ann", fmt.Sprint("password-", round-1), true)
		s.deleteUser(fmt.Sprint("guest-", round-1))
	}
	s.setPassword("ann", fmt.Sprint("password-", round))
	s.setPassword(fmt.Sprint("guest-", round), "password")
	return slices.Sorted(maps.Keys(users))
}
