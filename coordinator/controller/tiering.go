package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// reportStore decides ReportStore. The node learns the outcome from the image.
func (r *round) reportStore(q *msg.ReportStore) {
	switch i := r.image(); {
	case q.Storage == "":
		r.refuse(q, msg.Errorf(kerr.InvalidRequest, "an object store needs a storage id"))
	case i.StorageID() == "" || i.StorageID() == q.Storage && !i.HasVerifiedStore(q.Directory):
		r.grant(q, metadata.StoreVerified{Storage: q.Storage, Directory: q.Directory})
	}
}

// replaceStore decides an AlterCollector with a new store, whose version and mark are valid.
func (r *round) replaceStore(q *msg.AlterCollector) {
	if err := r.image().CheckStoreReplaceable(); err != nil {
		r.refuse(q, err)
		return
	}
	r.grant(q, metadata.StoreReplaced{NewStore: q.Store}, nextCollector(q.State))
}

// checkTiering checks the overrides that a resource is to have for tiered storage.
func (r *round) checkTiering(t msg.ResourceType, name string, overrides map[string]string) error {
	if t != msg.TopicResource {
		return nil
	}
	layers := r.node.Topic(r.image(), name)
	wasTiered := configs.Tiered(layers.Own)
	if configs.Tiered(overrides) && !wasTiered {
		if err := checkStoreIsShared(r.image(), configs.RemoteStorage); err != nil {
			return err
		}
	}
	layers.Own = overrides
	if err := configs.CheckTiering(name, wasTiered, layers); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "%v", err)
	}
	return nil
}

// checkStoreIsShared keeps a config from sending records to a store that only some nodes reach, such as a directory of one machine.
func checkStoreIsShared(i *metadata.Image, config string) error {
	if i.StorageID() == "" {
		return msg.Errorf(kerr.InvalidConfig, "%s needs an object store, and no node has reached one: start all nodes with --object-store",
			config)
	}
	for _, n := range i.Nodes() {
		if !n.Fenced && !i.HasVerifiedStore(n.Directory) {
			return msg.Errorf(kerr.InvalidConfig, "%s needs the same object store on all nodes, and node %d has not found it: check its "+
				"--object-store and its log", config, n.ID)
		}
	}
	return nil
}
