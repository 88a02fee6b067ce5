package points

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// rootMagic ends with the format's version.
const rootMagic = "TRR1"

// Root is the content of a restore point.
type Root struct {
	// Metadata is a snapshot of the image, which begins with the cluster's id and feature level. It has users' password hashes, and no
	// other secret.
	Metadata []encodedRecord `json:"metadata"`
	// Node was the controller, and Static are the configs that it was started with, except for secrets.
	Node   msg.NodeID        `json:"node"`
	Static map[string]string `json:"static,omitempty"`
	// Access describes how that node authenticated and authorized clients.
	Access string `json:"access,omitempty"`
	// Partitions has all partitions of a topic in their order, or none: __transaction_state is left out, and so are the topics that
	// have opted out.
	Partitions []msg.PointPartition `json:"partitions"`
}

// encodedRecord is a record as the metadata log has it.
type encodedRecord struct {
	Kind  string          `json:"kind"`
	Value json.RawMessage `json:"value"`
}

// NewRoot returns the root of a point that a node has taken.
func NewRoot(image *metadata.Image, node configs.Node, partitions []msg.PointPartition) *Root {
	root := &Root{Node: node.ID, Static: PublicConfigs(node.Static), Partitions: partitions}
	for _, r := range image.Snapshot() {
		if kept := withoutSecrets(r); kept != nil {
			encoded := metadata.Encode(kept)
			root.Metadata = append(root.Metadata, encodedRecord{string(encoded.Key), encoded.Value})
		}
	}
	return root
}

// PublicConfigs returns the broker configs that are known to be no secrets, without the credentials in their URLs.
func PublicConfigs(all map[string]string) map[string]string {
	public := map[string]string{}
	for name, value := range all {
		if key, known := configs.Lookup(msg.BrokerResource, name); known && !key.Sensitive {
			public[name] = key.Redact(value)
		}
	}
	return public
}

// isPublic reports whether all of a broker config is public. A restore must not set a part of a value.
func isPublic(name, value string) bool {
	config := map[string]string{name: value}
	return maps.Equal(PublicConfigs(config), config)
}

// withoutSecrets returns what a root has of a record, or nil.
func withoutSecrets(r metadata.Record) metadata.Record {
	switch r := r.(type) {
	case metadata.ClusterFounded:
		r.Secret = ""
		return r
	case metadata.LinkSet:
		r.Credentials.Password, r.Credentials.Key, r.Credentials.Extensions = "", "", ""
		r.Credentials.TokenURL, r.Settings.Bootstrap = redact.URLs(r.Credentials.TokenURL), redact.URLs(r.Settings.Bootstrap)
		return r
	case metadata.ConfigSet:
		if r == metadata.SetConfig(msg.BrokerResource, r.Name, r.Key, r.Value) && !isPublic(r.Key, r.Value) {
			return nil
		}
	case metadata.TokenIssued, metadata.CollectorChanged:
		return nil
	}
	return r
}

// Image returns the cluster's metadata at the point. It fails if a later release is needed for that.
func (r *Root) Image() (*metadata.Image, error) {
	draft := metadata.Empty().Draft()
	for _, encoded := range r.Metadata {
		decoded, err := metadata.Decode(record.Record{Key: []byte(encoded.Kind), Value: encoded.Value})
		if err == nil {
			err = draft.Apply(decoded)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the metadata of a restore point: %w", err)
		}
	}
	return draft.Image(), nil
}

// Manifests returns the manifests of the partitions that have records.
func (r *Root) Manifests() (refs []remote.Ref) {
	for _, p := range r.Partitions {
		if p.Remote != nil {
			refs = append(refs, remote.Ref{Key: p.Remote.Manifest, Size: p.Remote.ManifestSize})
		}
	}
	return refs
}

// Write stores the root, and reads it back.
func (r *Root) Write(ctx context.Context, store objects.Store, key string) (remote.Ref, error) {
	return write(ctx, store, rootMagic, key, r)
}

// ReadRoot reads and verifies the root of a point.
func ReadRoot(get remote.Get, p msg.RestorePoint) (*Root, error) {
	root := &Root{}
	if err := remote.ReadJSON(get, rootMagic, remote.Ref{Key: p.Root, Size: p.RootSize}, root); err != nil {
		return nil, fmt.Errorf("reading restore point %s: %w", p.ID, err)
	}
	return root, nil
}
