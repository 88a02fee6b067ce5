//go:build e2e

package links

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// These tests are about all records that a node moves for somebody. The user eve may do everything to topics and groups, except to read
// and write payroll.
const payroll, evePassword = "payroll", "the-password-of-eve"

var withEve = []cluster.Option{cluster.Users(map[string]string{"admin": adminPassword, "eve": evePassword}), cluster.SuperUsers("admin")}

func deniedToEve(topic string, ops ...kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Deny("User:eve").DenyHosts("*").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(ops...)
}

func (s secureSite) admitEve() {
	s.grant(kadm.NewACLs().Allow("User:eve").AllowHosts("127.0.0.0/8").Topics("*").Groups("*").Operations(kadm.OpAll))
	s.grant(deniedToEve(payroll, kadm.OpRead, kadm.OpWrite))
}

func (s secureSite) asEve() *site {
	eve := visit(s.t, s.nodes, kgo.DialTLSConfig(s.tls), kgo.SASL(plain.Auth{User: "eve", Pass: evePassword}.AsMechanism()))
	eve.tls, eve.user, eve.password = s.tls, "eve", evePassword
	return eve
}

func startForEve(t *testing.T) (admin secureSite, eve *site) {
	t.Parallel()
	admin = visitSecurely(t, cluster.Start(t, append(withEve, cluster.Nodes(1), cluster.Set("offsets.topic.num.partitions", "1"))...))
	admin.admitEve()
	admin.create(payroll, 1)
	return admin, admin.asEve()
}

type object = map[string]any

func (s *site) encode(body any) []byte {
	text, err := json.Marshal(body)
	check(s.t, err)
	return text
}

func (s *site) post(path string, body any) error {
	if status, response := s.request(http.MethodPost, path, string(s.encode(body))); status >= http.StatusBadRequest {
		return fmt.Errorf("status %d: %s", status, response)
	}
	return nil
}

func (s *site) requestNATS(verb string, body any) error {
	conn, err := nats.Connect(s.nats, nats.Secure(s.tls), nats.UserInfo(s.user, s.password), nats.Timeout(hangAfter))
	check(s.t, err)
	defer conn.Close()
	response, err := conn.Request(protocol.AdminSubject(verb), s.encode(body), hangAfter)
	check(s.t, err)
	if strings.Contains(string(response.Data), `"error"`) {
		return errors.New(string(response.Data))
	}
	return nil
}

// replaceConfigs sends AlterConfigs, which is not incremental.
func (s *site) replaceConfigs(t kmsg.ConfigResourceType, name string, set map[string]string) error {
	resource := kmsg.AlterConfigsRequestResource{ResourceType: t, ResourceName: name}
	for key, value := range set {
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	response, err := (&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}).RequestWith(s.ctx(), s.client)
	check(s.t, err)
	if r := response.Resources[0]; r.ErrorCode != 0 {
		return kafkaclient.SayWhy(kerr.ErrorForCode(r.ErrorCode), *r.ErrorMessage)
	}
	return nil
}

// rejectJob has a worker of a group give up the next record of payroll.
func (s *site) rejectJob(group string) {
	var taken struct{ Jobs []struct{ Receipt string } }
	poll.NoError(s.t, func() error {
		_, response := s.request(http.MethodPost, "/queues/"+group+"/take/"+payroll+"?wait=5", "")
		return errors.Join(json.Unmarshal([]byte(response), &taken), equal("the jobs of "+response, len(taken.Jobs), 1))
	})
	status, response := s.request(http.MethodPost, "/queues/"+group+"/reject/"+taken.Jobs[0].Receipt, "")
	check(s.t, equal("the success of "+response, status < http.StatusBadRequest, true))
}

// awaitLettersHeld waits until a group names the permission that its dead letters wait for.
func (s *site) awaitLettersHeld(group, lacked string) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		why := s.get("/admin/groups/" + group + "/queue")
		return equal("whether eve lacks "+lacked+" in "+why, strings.Contains(why, "User:eve") && strings.Contains(why, lacked), true)
	})
}

func lettersTo(topic string) map[string]string {
	return map[string]string{configs.DeadLetterTopic: topic, configs.DeadLetterCopies: "true", "share.auto.offset.reset": "earliest"}
}

func TestDeadLettersNeedThePermissionsOfTheUserWhoDirectedThem(t *testing.T) {
	admin, eve := startForEve(t)
	admin.produce(payroll, "a", "b")
	ways := map[string]func(group string, set map[string]string) error{
		"incremental": func(g string, set map[string]string) error {
			return kafkaclient.AlterGroupConfigs(eve.ctx(), eve.client, g, set, nil)
		},
		"replaced": func(g string, set map[string]string) error {
			return eve.replaceConfigs(kmsg.ConfigResourceTypeGroupConfig, g, set)
		},
		"nats": func(g string, set map[string]string) error {
			return eve.requestNATS(protocol.AlterGroupConfigs, object{"group": g, "set": set})
		},
	}
	for group, alter := range ways {
		eve.create("dlq."+group, 1, configs.AcceptsDeadLetters+"=true")
		check(t, alter(group, lettersTo("dlq."+group))) // before the group reads anything
		admin.rejectJob(group)
		admin.awaitLettersHeld(group, "READ on TOPIC payroll")
		admin.awaitValues("dlq." + group)
	}
	admin.revoke(deniedToEve(payroll, kadm.OpRead))
	for group := range ways {
		admin.awaitValues("dlq."+group, "a")
	}
	admin.grant(deniedToEve("dlq.nats", kadm.OpWrite))
	admin.rejectJob("nats")
	admin.awaitLettersHeld("nats", "WRITE on TOPIC dlq.nats")
	check(t, kafkaclient.AlterGroupConfigs(admin.ctx(), admin.client, "nats", lettersTo("dlq.nats"), nil))
	admin.awaitValues("dlq.nats", "a", "b")
}

// waysToSetTopicConfig are all requests that set one. Those whose names begin with "new" create the topic.
var waysToSetTopicConfig = map[string]func(s *site, topic, key, value string) error{
	"incremental": func(s *site, topic, key, value string) error {
		altered, err := s.admin.AlterTopicConfigs(s.ctx(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
		check(s.t, err)
		return kafkaclient.SayWhy(altered[0].Err, altered[0].ErrMessage)
	},
	"replaced": func(s *site, topic, key, value string) error {
		return s.replaceConfigs(kmsg.ConfigResourceTypeTopic, topic, map[string]string{key: value})
	},
	"nats": func(s *site, topic, key, value string) error {
		return s.requestNATS(protocol.AlterConfigs, object{"topics": []object{{"name": topic, "set": object{key: value}}}})
	},
	"console": func(s *site, topic, key, value string) error {
		return s.post("/console/api/topics/"+topic+"/settings", object{key: value})
	},
	"new-kafka": func(s *site, topic, key, value string) error {
		created, err := s.admin.CreateTopic(s.ctx(), 1, 1, map[string]*string{key: &value}, topic)
		return kafkaclient.SayWhy(err, created.ErrMessage)
	},
	"new-nats": func(s *site, topic, key, value string) error {
		return s.requestNATS(protocol.CreateTopics, object{"topics": []object{{"name": topic, "configs": object{key: value}}}})
	},
	"new-fork": func(s *site, topic, key, value string) error {
		return s.post("/admin/topics/own/fork", object{"topic": topic, "configs": object{key: value}})
	},
}

func TestDelayConfigsGiveNobodyAccessToRecords(t *testing.T) {
	admin, eve := startForEve(t)
	admin.create("own", 1)
	for way, set := range waysToSetTopicConfig {
		for key, needed := range map[string]kadm.ACLOperation{msg.DelayTargetConfig: kadm.OpRead, msg.DelaySourceConfig: kadm.OpWrite} {
			topic := way + "." + key
			if !strings.HasPrefix(way, "new") {
				admin.create(topic, 1)
			}
			admin.grant(deniedToEve(topic, needed))
			contains(t, fmt.Sprint(set(eve, topic, key, "own")), fmt.Sprint(needed, " on TOPIC ", topic))
			admin.revoke(deniedToEve(topic, needed))
			check(t, set(eve, topic, key, "own"))
		}
	}

	// A user without access to the records of either topic can provision them, also twice, but can't divert what is staged.
	const staging = payroll + ".delayed"
	admin.grant(deniedToEve(staging, kadm.OpRead, kadm.OpWrite))
	alter := waysToSetTopicConfig["replaced"]
	check(t, waysToSetTopicConfig["new-kafka"](eve, staging, msg.DelayTargetConfig, payroll))
	check(t, alter(eve, payroll, msg.DelaySourceConfig, staging))
	check(t, alter(eve, staging, msg.DelayTargetConfig, payroll))
	admin.grant(deniedToEve("own", kadm.OpRead))
	contains(t, fmt.Sprint(alter(eve, staging, msg.DelayTargetConfig, "own")), "READ on TOPIC "+staging)
}

func TestDenialsOutlastFailoverAndFailback(t *testing.T) {
	p := startPair(t, 1, withEve...)
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	east.admitEve()
	east.create(payroll, 1)
	east.create("dlq.eve", 1, configs.AcceptsDeadLetters+"=true")
	east.produce(payroll, "a")
	check(t, kafkaclient.AlterGroupConfigs(east.ctx(), east.asEve().client, "jobs", lettersTo("dlq.eve"), nil))
	east.rejectJob("jobs")
	west.link("create", "dr", "--from", east.kafka, "--skip", "users", "--from-config", east.flags[1])
	p.AwaitCopied(payroll)
	poll.NoError(t, func() error {
		copied, err := kafkaclient.OwnConfigsOfGroup(west.ctx(), west.asEve().client, "jobs")
		return errors.Join(err, equal("the dead-letter topic", copied[configs.DeadLetterTopic], "dlq.eve"))
	})

	west.link("failover", "dr", "--yes")
	west.produce(payroll, "in west") // the first job may have arrived as rejected
	west.rejectJob("jobs")
	west.awaitLettersHeld("jobs", "READ on TOPIC payroll")
	west.awaitValues("dlq.eve")

	east.produce(payroll, "b")
	west.link(reversing("failback", "dr", east.site, "--source-config", east.flags[1], "--reverse-config", west.flags[1],
		"--accept-loss")...)
	fork := east.status("dr").Forks[0].Fork
	east.link("delete", "dr")
	east.awaitValues(fork, "a", "b")
	for topic, want := range map[string]int{fork: http.StatusForbidden, "dlq.eve": http.StatusOK} {
		status, response := east.asEve().request(http.MethodGet, "/events/"+topic, "")
		check(t, equal("the status of "+response, status, want))
	}
}
