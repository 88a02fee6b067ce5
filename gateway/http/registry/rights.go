package registry

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
)

// resourceOf returns what the rights to a subject are checked on. The subjects T-key and T-value follow topic T, others are
// checked as a topic of their name. What concerns all subjects, or a whole context, is checked on the cluster.
func resourceOf(subject string) (msg.ACLResource, string) {
	name := subject
	if context := catalog.ContextOf(subject); context != catalog.DefaultContext {
		name = strings.TrimPrefix(subject, ":"+context+":")
	}
	if name == "" {
		return msg.ClusterACLResource, msg.ClusterACLName
	}
	for _, part := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(name, part); ok && topic != "" {
			return msg.TopicACLResource, topic
		}
	}
	return msg.TopicACLResource, name
}

// need returns an error if the client lacks a right to a subject. For the cluster, reading needs Describe.
func (r *Registry) need(client *auth.Client, op msg.ACLOperation, subject string) error {
	kind, name := resourceOf(subject)
	if kind == msg.ClusterACLResource && op == msg.ReadOperation {
		op = msg.DescribeOperation
	}
	if r.o.Authority.Allows(client, op, kind, name) {
		return nil
	}
	return denied(client, fmt.Sprintf("this request needs %s on %s %s", kmsg.ACLOperation(op), kmsg.ACLResourceType(kind), name))
}

// stillNeed is need for a request that was authorized before, and may have waited since.
func (w *work) stillNeed(op msg.ACLOperation, subject string) error {
	if w.registry.shows(w.client, op, subject) { // unlike need, it does not log the request again
		return nil
	}
	return w.registry.need(w.client, op, subject)
}

// needForID returns an error unless the client has one of the permissions for a subject that has an id. It names no subject.
func (r *Registry) needForID(client *auth.Client, all []*catalog.Version, ops ...msg.ACLOperation) error {
	if slices.ContainsFunc(all, func(v *catalog.Version) bool { return r.showsAny(client, ops, v.Subject) }) ||
		r.need(client, ops[0], all[0].Subject) == nil { // which logs the denial
		return nil
	}
	return denied(client, fmt.Sprintf("this request needs %s on a subject with the schema %d", kmsg.ACLOperation(ops[0]), all[0].ID))
}

// needForImport returns an error unless the client may choose ids, which all subjects share.
func (r *Registry) needForImport(client *auth.Client) error {
	if r.o.Authority.Allows(client, msg.AlterOperation, msg.ClusterACLResource, msg.ClusterACLName) {
		return nil
	}
	return denied(client, "mode IMPORT chooses ids that all subjects share, so it needs ALTER on the cluster")
}

// nameFor returns how an error calls the subject of a version that the request did not name.
func (w *work) nameFor(v *catalog.Version) string {
	if !w.registry.shows(w.client, msg.ReadOperation, v.Subject) {
		return "another subject"
	}
	return fmt.Sprintf("version %d of subject %q", v.Version, v.Subject)
}

func denied(client *auth.Client, needed string) error {
	if client.Principal == auth.Anonymous {
		return fail(http.StatusUnauthorized, "%s, and a login", needed)
	}
	return fail(forbidden, "%s, which %s lacks", needed, client.Principal)
}

func (q *request) need(op msg.ACLOperation, subject string) error {
	return q.registry.need(q.client, op, subject)
}

// sees reports whether the client may read a subject. It is for lists, from which the others are left out.
func (q *request) sees(subject string) bool {
	return q.registry.shows(q.client, msg.ReadOperation, subject)
}

func (r *Registry) showsAny(client *auth.Client, ops []msg.ACLOperation, subject string) bool {
	return slices.ContainsFunc(ops, func(op msg.ACLOperation) bool { return r.shows(client, op, subject) })
}

func (r *Registry) shows(client *auth.Client, op msg.ACLOperation, subject string) bool {
	kind, name := resourceOf(subject)
	return r.o.Authority.Shows(client, op, kind, name)
}
