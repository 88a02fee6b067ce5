package registry

import (
	"net/http"
	"strings"
)

// Server describes the node, for /v1/metadata.
type Server struct {
	// ClusterID is empty while the node belongs to no cluster.
	ClusterID string `json:"-"`
	Version   string `json:"version"`
	Revision  string `json:"commitId"`
}

func (r *Registry) getServerID(*request) (any, error) {
	cluster := r.o.Server().ClusterID
	if cluster == "" {
		return nil, fail(leaderUnknown, "the node has not joined its cluster yet: try again")
	}
	clusters := map[string]string{"kafka-cluster": cluster, "schema-registry-cluster": "schema-registry"} // Confluent's default name
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func (r *Registry) getServerVersion(*request) (any, error) { return r.o.Server(), nil }

// unsupported has the parts of Confluent's API that this registry lacks, by the first part of their paths.
var unsupported = map[string]string{
	"associations": "associations are not supported: subjects follow their topics by name",
	"exporters":    "exporters are not supported: copy the topic _schemas",
	"dek-registry": "the registry of encryption keys is not supported",
}

// notFound responds to a request without a route. Clients take 404 to mean that a registry lacks a feature.
func notFound(w http.ResponseWriter, q *http.Request) {
	root, _, _ := strings.Cut(strings.TrimPrefix(q.URL.Path, "/"), "/")
	reason := unsupported[root]
	if root == "subjects" && q.Method == http.MethodPost && strings.HasSuffix(q.URL.Path, "/tags") {
		reason = "changing the tags of a version is not supported: register a version with the tags in its schema or its metadata"
	}
	if reason == "" {
		reply(w, fail(http.StatusNotFound, "there is no %s %s in a schema registry", q.Method, q.URL.Path))
		return
	}
	reply(w, fail(http.StatusNotFound, "%s", reason))
}
