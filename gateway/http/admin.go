package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/elections"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// These requests have no counterpart in Kafka's protocol. Any node accepts them:
//
//	GET  /admin/nodes                     the nodes, and what was requested of them
//	GET  /admin/faults                    what is wrong in the cluster, with the remedies (health.go)
//	POST /admin/nodes/ID/drain            move leadership away from a node, and keep it away
//	POST /admin/nodes/ID/undrain          take back a drain or a decommission
//	POST /admin/nodes/ID/decommission     move every replica away from a node, then remove it from the cluster
//	GET  /admin/partitions/TOPIC/NUMBER   a partition's leader, and the state of its replicas
//	POST /admin/partitions/TOPIC/NUMBER/recover-unsafe?node=ID
//	                                      make a node's replica the only one, after the majority is lost for good
//	POST /admin/topics/TOPIC/fork         create a topic that begins with the records of another one (fork.go)
//	POST /admin/metadata/recover-unsafe   the same for the metadata log, with the replica of this node
//	POST /admin/topics/TOPIC/restore      begin to create a topic from a restore point; GET has the progress (restore.go)
//	GET  /admin/lost-partitions           the partitions that have lost all their replicas (lost.go)
//	POST /admin/partitions/TOPIC/NUMBER/recover-lost
//	                                      start one of them empty
//	POST /admin/topics/TOPIC/replication-factor?to=N
//	                                      add or remove replicas, on nodes that the balancer chooses
//	POST /admin/backup                    take a restore point (cluster_backup.go)
//	POST /admin/balance                   balance replicas and leaders now
//	GET  /admin/balance/status            what the balancer waits for (balance.go)
//	GET  /admin/top                       the busiest topics and clients (activity.go)
//	GET  /admin/balance/plan              also what it would move
//	GET  /admin/storage                   the storage id, and whether this node's store has its marker (store.go)
//	POST /admin/storage/replace           make this node's store the cluster's, if the former one is unused
//	GET  /admin/storage/deletion          why no objects are deleted (deletion.go)
//	POST /admin/storage/adopt             delete them again
//	POST /admin/topics/TOPIC/release      let the balancer move what an operator has placed; also below /admin/partitions
//	POST /admin/logs/verify?rate=BYTES    check the logs of this node, reading BYTES per second; one line for each
//	GET  /admin/groups/GROUP/why          recent events of a consumer group, and why it lags
//	GET  /admin/groups/GROUP/queue        the records of a share group by their state, and why it is behind (queues.go)
//	POST /admin/groups/GROUP/redrive      send the next dead letters of a group back
//	POST /admin/groups/GROUP/purge        finish all records of a share group
//	GET  /admin/transactions/ID/why       recent events of a transactional id, and what its transaction waits for
//	POST /admin/transactions/ID/abort     abort the open transaction of a transactional id, and fence its producer; with
//	                                      ?started=TIME only the one that began then
//	GET  /admin/links                     the links from other clusters, with their topics and lag (links.go)
//	GET  /admin/links/LINK                one of them
//	POST /admin/links/LINK/ACTION         create, pause, resume, fail over or delete a link, or take a step of its reversal
//	GET  /admin/acls/refused              what the cluster's rules have refused on this node, or would have refused
//
// Responses are JSON. A change is acknowledged when it is in the metadata log, long before it has been carried out.
// Requests of other web sites' pages are never accepted (origins.go). While the cluster does not enforce rights, only requests
// from this machine are, unless the node is configured otherwise. Where Kafka clients have to authenticate, all requests have to.

// adminTimeout limits how long a request waits for the controller.
const adminTimeout = 10 * time.Second

// maxAdminReads is how many GET requests of one route are processed at a time. The others wait.
const maxAdminReads = 16

// Failure is the response to a request that failed.
type Failure struct {
	// Error is the reason. Code is the name of Kafka's error code, or "" if there is none.
	Error string `json:"error"`
	Code  string `json:"code,omitempty"`
}

// administration handles the requests below /admin.
type administration struct {
	access *access
	audit  *audit.Log
	// client returns nil while the node is starting. After that broker has a result, too.
	client          func() *admin.Client
	broker          func() *broker.Broker
	links           func() linkapi.Manager
	restorer        func() TopicRestorer
	recoverMetadata func(context.Context) error
	faults          func(sees func(topic string) bool) []clusterhealth.Fault
	stopWarnings    func(node msg.NodeID, sees func(topic string) bool) []string
	store           ObjectStore
	elections       elections.Guard
	redrive         *redrive.Sender
	verifyLogs      func(ctx context.Context, rate int64, report func(Verified)) error
}

// adminAnswer returns the response to a request, once the node has started.
type adminAnswer = func(*admin.Client, *http.Request) (any, error)

func (a *administration) routes() []route {
	all := []route{
		{pattern: "POST /admin/metadata/recover-unsafe", needs: []need{alterCluster}, recovers: true,
			answer: withoutBody(http.HandlerFunc(a.recoverQuorum))},
		{pattern: "POST /admin/logs/verify", needs: []need{alterCluster}, answer: http.HandlerFunc(a.verify)},
		{pattern: "POST /admin/topics/{topic}/fork", note: "Read on topic and Create on the new one; for a restore, the latter",
			answer: http.HandlerFunc(a.serveFork)},
		{pattern: "POST /admin/topics/{topic}/restore", needs: []need{alterCluster}, answer: http.HandlerFunc(a.beginRestore)},
		{pattern: "POST /admin/links/{link}/{action}", needs: []need{alterCluster}, answer: http.HandlerFunc(a.changeLink)},
	}
	for _, r := range []struct {
		pattern string
		need    need
		note    string
		answer  adminAnswer
	}{
		{"GET /admin/topics/{topic}/restore", alterCluster, "", a.describeRestore},
		{"GET /admin/nodes", describeCluster, "", nodes},
		{"GET /admin/faults", describeCluster, "", a.listFaults},
		{"POST /admin/nodes/{id}/drain", alterCluster, "", a.change(msg.DrainNode)},
		{"POST /admin/nodes/{id}/undrain", alterCluster, "", a.change(msg.UndrainNode)},
		{"POST /admin/nodes/{id}/decommission", alterCluster, "", a.change(msg.DecommissionNode)},
		{"POST /admin/backup", alterCluster, "", backUpCluster},
		{"POST /admin/balance", alterCluster, "", balance},
		{"GET /admin/balance/status", describeCluster, "", describeBalance(false)},
		{"GET /admin/balance/plan", alterCluster, "", describeBalance(true)},
		{"GET /admin/storage", describeCluster, "", a.store.describe},
		{"POST /admin/storage/replace", alterCluster, "", a.audited("replace-store", a.store.replace)},
		{"GET /admin/storage/deletion", describeCluster, "", a.store.describeDeletion},
		{"POST /admin/storage/adopt", alterCluster, "", a.audited("adopt-store", a.store.adopt)},
		{"POST /admin/topics/{topic}/release", alterCluster, "", a.audited("release-placement", releaseTopic)},
		{"POST /admin/partitions/{topic}/{number}/release", alterCluster, "", a.audited("release-placement", releasePartition)},
		{"GET /admin/partitions/{topic}/{number}", need{rights.DescribeTopic, "topic"}, "", describePartition},
		{"POST /admin/partitions/{topic}/{number}/recover-unsafe", alterCluster, "",
			a.audited("recover-partition-unsafe", a.recoverUnsafe)},
		{"POST /admin/partitions/{topic}/{number}/recover-lost", alterCluster, "", a.audited("recover-lost-partition", recoverLost)},
		{"GET /admin/lost-partitions", describeCluster, "", lostPartitions},
		{"POST /admin/topics/{topic}/replication-factor", alterCluster, "", setReplicationFactor},
		{"GET /admin/groups/{group}/why", need{rights.DescribeGroup, "group"}, "and on its topics", a.explainGroup},
		{"GET /admin/transactions/{id}/why", need{rights.DescribeTransaction, "id"}, "to see its topics, on them, too",
			a.explainTransaction},
		{"POST /admin/transactions/{id}/abort", need{rights.Transact, "id"}, "", a.abortTransaction},
		{"GET /admin/links", alterCluster, "", a.listLinks},
		{"GET /admin/links/{link}", alterCluster, "", a.describeLink},
		{"GET /admin/acls/refused", describeCluster, "", a.refused},
		{"GET /admin/top", describeCluster, "", showTop},
	} {
		one := route{pattern: r.pattern, note: r.note, answer: a.started(r.answer)}
		if strings.HasPrefix(r.pattern, "GET ") {
			one.answer = newBounded(maxAdminReads, one.answer)
		} else {
			one.answer = withoutBody(one.answer)
		}
		if r.need != (need{}) {
			one.needs = []need{r.need}
		}
		all = append(all, one)
	}
	all = append(all, a.queueRoutes()...)
	for i := range all {
		all[i].administers, all[i].answer = true, checkQuery(adminParameters[all[i].pattern], all[i].answer)
	}
	return all
}

// adminParameters are the parameters that routes take in their queries.
var adminParameters = map[string][]string{
	"GET /admin/top":            {"sort", "rows"},
	"POST /admin/logs/verify":   {"rate"},
	"POST /admin/backup":        {"since"},
	"POST /admin/storage/adopt": {"reason"},
	"POST /admin/partitions/{topic}/{number}/recover-unsafe": {"node"},
	"POST /admin/topics/{topic}/replication-factor":          {"to"},
	"POST /admin/links/{link}/{action}":                      {"application"},
	"POST /admin/transactions/{id}/abort":                    {"started"},
}

// checkQuery rejects a request whose known parameters are ambiguous, and warns of others.
func checkQuery(known []string, answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if err := input.CheckQuery(w.Header(), q.URL, known...); err != nil {
			reply(w, http.StatusBadRequest, Failure{Error: err.Error()})
			return
		}
		answer.ServeHTTP(w, q)
	})
}

// guard rejects requests of other machines while rights are not enforced, unless they are permitted.
func (a *access) guard(anywhere, recovers bool, answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch err := a.checkAddress(anywhere, q); {
		case err == nil:
			answer.ServeHTTP(w, q)
		case duringStart(q) && !recovers: // the cluster may turn out to enforce ACLs
			replyUnavailable(w, q, startingText)
		default:
			reply(w, http.StatusForbidden, Failure{Error: err.Error()})
		}
	})
}

// checkAddress refuses other machines while rights are not enforced, unless they are permitted.
func (a *access) checkAddress(anywhere bool, q *http.Request) error {
	if !a.enforced() && !anywhere && !fromHere(q) {
		return errors.New("only requests from the node's own machine are accepted, and none through a proxy; start the node with " +
			"--admin-anywhere to accept others")
	}
	return nil
}

// audited adds the line in the audit log to a change of the cluster, or of the topic or partition in the path. It is for those that are
// not one request to the controller.
func (a *administration) audited(action string, answer adminAnswer) adminAnswer {
	return func(c *admin.Client, q *http.Request) (any, error) {
		v, err := answer(c, q)
		change := audit.Change{Action: action, Resource: audit.Cluster, Err: err}
		if change.Name = q.PathValue("topic"); change.Name != "" {
			change.Resource = audit.Topic
		}
		if number := q.PathValue("number"); number != "" {
			change = change.With("partition=%s", number)
		}
		if node := q.URL.Query().Get("node"); node != "" {
			change = change.With("node=%s", node)
		}
		a.audit.Record(clientOf(q), change)
		return v, err
	}
}

// refused lists what the rules have refused.
func (a *administration) refused(*admin.Client, *http.Request) (any, error) {
	return append([]auth.Refusal{}, a.access.authority.Refusals()...), nil
}

// started rejects requests while the node does not belong to its cluster yet.
func (a *administration) started(answer func(*admin.Client, *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		client := a.client()
		if client == nil {
			reply(w, http.StatusServiceUnavailable, Failure{Error: "the node is starting; try again"})
			return
		}
		v, err := answer(client, q)
		limitWriting(w)
		if missing := new(missingRight); errors.As(err, &missing) {
			refuse(w, q, missing)
			return
		}
		conclude(w, v, err)
	}
}

// withoutBody discards the body of a change that needs none. net/http notices a disconnect only after the end of the body, and the change
// of a client that has gone must not be retried.
func withoutBody(change http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if _, err := io.Copy(io.Discard, q.Body); err != nil {
			conclude(w, nil, msg.Errorf(kerr.InvalidRequest, "reading the request's body: %v; nothing was changed, send no body", err))
			return
		}
		change.ServeHTTP(w, q)
	})
}

// recoverQuorum is the last resort when the majority of the metadata log is lost.
func (a *administration) recoverQuorum(w http.ResponseWriter, q *http.Request) {
	ctx, cancel := context.WithTimeout(q.Context(), adminTimeout)
	defer cancel()
	err := a.recoverMetadata(ctx)
	a.audit.Record(clientOf(q), audit.Change{Action: "recover-metadata-unsafe", Resource: audit.Cluster, Err: err})
	conclude(w, struct{}{}, err)
}

// conclude sends the result or the error.
func conclude(w http.ResponseWriter, v any, err error) {
	if err != nil {
		reply(w, statusOf(err), failure(err))
		return
	}
	reply(w, http.StatusOK, v)
}

func reply(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client is gone
}

func failure(err error) Failure {
	var code *kerr.Error
	if errors.As(err, &code) {
		return Failure{err.Error(), code.Message}
	}
	return Failure{Error: err.Error()}
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	switch {
	case errors.Is(err, kerr.BrokerIDNotRegistered), errors.Is(err, kerr.UnknownTopicOrPartition),
		errors.Is(err, kerr.TransactionalIDNotFound), errors.Is(err, kerr.ResourceNotFound):
		return http.StatusNotFound
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return http.StatusForbidden
	case errors.Is(err, kerr.RequestTimedOut), errors.Is(err, kerr.NotController), errors.Is(err, kerr.ThrottlingQuotaExceeded),
		errors.Is(err, kerr.LeaderNotAvailable), errors.Is(err, kerr.CoordinatorNotAvailable),
		errors.Is(err, kerr.CoordinatorLoadInProgress), errors.Is(err, kerr.NotCoordinator):
		return http.StatusServiceUnavailable
	}
	return http.StatusConflict
}

func nodes(c *admin.Client, _ *http.Request) (any, error) {
	all := []adminapi.Node{}
	for _, n := range c.Image().Nodes() {
		node := adminapi.Node{ID: n.ID, Rack: n.Rack, Fenced: n.Fenced, Draining: n.Draining, Leaving: n.Leaving}
		if c.Health != nil {
			status, _ := c.Health(n.ID)
			node.Sick, node.ClockUnconfirmed, node.Corrupt = status.Sick.Causes(), status.ClockUnconfirmed, status.Corrupt
		}
		all = append(all, node)
	}
	return all, nil
}

func (a *administration) change(what msg.NodeChange) adminAnswer {
	return func(c *admin.Client, q *http.Request) (any, error) {
		id, err := strconv.ParseInt(q.PathValue("id"), 10, 32)
		if err != nil || id < 0 {
			return nil, msg.Errorf(kerr.BrokerIDNotRegistered, "%q is not a node id", q.PathValue("id"))
		}
		build := func() *msg.ChangeNode { return &msg.ChangeNode{Node: msg.NodeID(id), Change: what} }
		if _, err := admin.AwaitFor(c, clientOf(q), adminTimeout, build); err != nil {
			return nil, err
		}
		node, known := c.Image().Node(msg.NodeID(id))
		if !known {
			return adminapi.Node{ID: msg.NodeID(id), Leaving: true}, nil
		}
		changed := adminapi.Node{ID: node.ID, Rack: node.Rack, Fenced: node.Fenced, Draining: node.Draining, Leaving: node.Leaving}
		if what == msg.DrainNode && a.stopWarnings != nil {
			changed.Warnings = a.stopWarnings(node.ID, a.access.scraperOf(q).SeesTopic)
		}
		return changed, nil
	}
}

func balance(c *admin.Client, from *http.Request) (any, error) {
	q, err := admin.AwaitFor(c, clientOf(from), adminTimeout, func() *msg.BalanceCluster { return &msg.BalanceCluster{} })
	if err != nil {
		return nil, fmt.Errorf("balancing the cluster: %w", err)
	}
	return adminapi.Balanced{Moves: q.Moves, Leaders: q.Leaders}, nil
}
