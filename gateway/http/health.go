package http

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// health answers while the process lives. If it does not, the process should be restarted.
func health(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") }

// readiness reports whether the node serves clients. If it does not, clients should be sent to other nodes. A node with
// limitations is ready, and lists them. Reasons, limitations and the cluster's faults are for clients that may describe the cluster.
func (a *access) readiness(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		ready, err := o.condition(q.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		err, details := ready(), a.sees(q)
		if !details {
			w.Header().Set(adminapi.DetailsHiddenHeader, "true")
		}
		switch {
		case err != nil && !details && duringStart(q): // not even an administrator can authenticate yet
			http.Error(w, "not ready: the node is starting, and shows no details until it knows its users; its log says what it "+
				"waits for, such as a majority of the metadata log's voters, or the upgrade of other nodes", http.StatusServiceUnavailable)
			return
		case err != nil && !details:
			http.Error(w, "not ready", http.StatusServiceUnavailable)
			return
		case err != nil:
			http.Error(w, "not ready: "+err.Error(), http.StatusServiceUnavailable)
		default:
			fmt.Fprintln(w, "ready")
		}
		if o.Limitations != nil && details && err == nil {
			for _, line := range o.Limitations() {
				fmt.Fprintln(w, line)
			}
		}
		if o.Faults != nil && details && q.URL.Query().Get("scope") == "cluster" {
			for _, f := range o.Faults(a.scraperOf(q).SeesTopic) {
				fmt.Fprintln(w, adminapi.FaultPrefix+f.String())
			}
		}
		if o.StopWarnings != nil && details && err == nil && q.URL.Query().Has("warnings") {
			for _, text := range o.StopWarnings(msg.NoNode, a.scraperOf(q).SeesTopic) {
				fmt.Fprintln(w, adminapi.WarningPrefix+text)
			}
		}
	}
}

func (a *administration) listFaults(_ *admin.Client, q *http.Request) (any, error) {
	if a.faults == nil {
		return nil, msg.Errorf(kerr.ResourceNotFound, "this listener does not report faults")
	}
	return a.faults(a.access.scraperOf(q).SeesTopic), nil
}

// checkCutOff fails at a node that is cut off. A probe has to ask for that, since it also fails at all nodes of a cluster that has lost its
// majority, where operators and the clients of single replicas need them.
func (o *Options) checkCutOff() error {
	if b := o.Broker(); b != nil && b.IsCutOff() {
		return errors.New("the node reaches no controller, and may be cut off: check the other nodes and the network")
	}
	return nil
}

// checkMinority fails at a node that is cut off from most partitions. Unlike checkCutOff, it passes where only the controller is lost.
func (o *Options) checkMinority() error {
	if b := o.Broker(); b != nil && b.IsInMinority(b.AllPartitions) {
		return errors.New("the node reaches no controller, and the leaders of fewer than half of the partitions: check the other nodes " +
			"and the network")
	}
	return nil
}

// condition returns what the parameters of /readyz select. They are parameters and not routes so that a probe also works with a node
// of release 28375a93, which ignores all but replicas.
func (o *Options) condition(query url.Values) (func() error, error) {
	scope, replicas, nodeLimit := query.Get("scope"), query.Get("replicas"), 0
	if replicas != "" && replicas != "in-sync" {
		return nil, fmt.Errorf("replicas=%q: want in-sync, or no such parameter", replicas)
	}
	if query.Has("max-nodes") {
		var err error
		if nodeLimit, err = strconv.Atoi(query.Get("max-nodes")); err != nil || nodeLimit < 1 || scope != "cluster" {
			return nil, fmt.Errorf("max-nodes=%q: want a number from 1, and scope=cluster", query.Get("max-nodes"))
		}
	}
	if query.Has("warnings") && (query.Get("warnings") != "stop" || scope != "cluster") {
		return nil, fmt.Errorf("warnings=%q: want stop, and scope=cluster", query.Get("warnings"))
	}
	for _, name := range []string{"cut-off", "minority"} {
		if query.Has(name) && (query.Get(name) != "unready" || scope != "node" || replicas != "") {
			return nil, fmt.Errorf("%s=%q: want unready, and scope=node without replicas", name, query.Get(name))
		}
	}
	if query.Has("cut-off") {
		return func() error { return cmp.Or(o.Serves(), o.checkCutOff()) }, nil
	}
	if query.Has("max-link-wait") {
		text := query.Get("max-link-wait")
		maxWait, err := time.ParseDuration(text)
		if err != nil || maxWait < 0 || scope != "node" || replicas == "" {
			return nil, fmt.Errorf("max-link-wait=%q: want a duration such as 5m, and scope=node&replicas=in-sync", text)
		}
		return func() error { return cmp.Or(o.CaughtUp(), o.Linked(maxWait)) }, nil
	}
	switch {
	case query.Has("minority"):
		return func() error { return cmp.Or(o.Serves(), o.checkMinority()) }, nil
	case scope == "" && replicas == "":
		return o.Ready, nil
	case scope == "":
		return o.InSync, nil
	case scope == "node" && replicas == "":
		return o.Serves, nil
	case scope == "node":
		return o.CaughtUp, nil
	case scope == "cluster":
		return func() error { return o.ClusterInSync(nodeLimit) }, nil
	}
	return nil, fmt.Errorf("scope=%q: want node, cluster, or no such parameter", scope)
}
