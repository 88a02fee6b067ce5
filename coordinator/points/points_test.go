//troupe:norace

package points

import (
	"encoding/json"
	"flag"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

var writeTo = flag.String("points.dir", "", "the directory to which the example is written, for a new version of the format")

var examplePartitions = []msg.PointPartition{{ID: msg.TopicPartition{Topic: msg.TopicID{7}}, Compacted: 2,
	ForkPoint: msg.ForkPoint{LogStart: 1, End: 9, Open: []msg.OpenTransaction{{ProducerID: 3, Epoch: 4, FirstOffset: 5}},
		Remote: &msg.RemoteLog{Manifest: "m", ManifestSize: 6, End: 9}},
	Origin: msg.PointOrigin{Process: "p", Epoch: 1, LastFrame: 2, Since: 3, Committed: "c", ClosedSize: 4}}}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func exampleRoot(t *testing.T) *Root {
	image := metadatatest.New(t).Topic("t", msg.TopicID{7}, 1).Apply(
		metadata.SetConfig(msg.TopicResource, "t", "retention.ms", "5"),
		metadata.SetConfig(msg.BrokerResource, "1", "ssl.key.password", "hidden"),
		metadata.LinkSet{ClusterLink: msg.ClusterLink{Name: "l", Credentials: msg.LinkCredentials{Password: "hidden", Key: "hidden"}}},
	).Image()
	static := map[string]string{"num.partitions": "3", "sasl.jaas.config": "hidden", "listener.name.a.plain.sasl.jaas.config": "hidden"}
	return NewRoot(image, configs.Node{ID: 1, Static: static}, examplePartitions)
}

func TestRootHasNoSecrets(t *testing.T) {
	text, err := json.Marshal(exampleRoot(t))
	if err != nil || strings.Contains(string(text), "hidden") || strings.Contains(string(text), metadatatest.Secret) {
		t.Errorf("got %s, %v, want no secret", text, err)
	}
}

func TestRootHasNoCredentialsOfURLs(t *testing.T) {
	const url = "https://user:hush@idp.invalid/keys?key=hush"
	image := metadatatest.New(t).Apply(metadata.SetConfig(msg.BrokerResource, "", configs.LinkTokenURLs, url),
		metadata.LinkSet{ClusterLink: msg.ClusterLink{Name: "l", Credentials: msg.LinkCredentials{TokenURL: url}}}).Image()
	static := map[string]string{"sasl.oauthbearer.jwks.endpoint.url": url, "listener.name.a.sasl.oauthbearer.jwks.endpoint.url": url}
	text, err := json.Marshal(NewRoot(image, configs.Node{Static: static}, nil))
	if err != nil || strings.Contains(string(text), "hush") {
		t.Errorf("got %s, %v, want no secret", text, err)
	}
}

// Never change testdata/v1: see docs/CONTRIBUTING.md.
func TestNewAndStoredPointsAreRead(t *testing.T) {
	dir, at := *writeTo, time.UnixMilli(1_800_000_000_123)
	if dir == "" {
		dir = t.TempDir()
	}
	written := objects.Directory(dir)
	ref, err := exampleRoot(t).Write(t.Context(), written, "root")
	must(t, err)
	want := msg.RestorePoint{ID: NewID(at, 1), Time: at.UnixMilli(), Cluster: "c", Root: ref.Key, RootSize: ref.Size, Topics: 1,
		Partitions: 2, Bytes: 3, Pause: 4}
	must(t, Declare(t.Context(), written, want))
	must(t, written.Put(t.Context(), Prefix+want.ID+"-partial", []byte("x")))
	for _, store := range []objects.Store{written, objects.Directory("testdata/v1")} {
		declared, err := List(t.Context(), store)
		if err != nil || len(declared) != 1 || !declared[0].Time.Equal(at) {
			t.Fatalf("got %v, %v, want one point of %v", declared, err, at)
		}
		got, err := declared[0].Read(remote.From(t.Context(), store))
		must(t, err)
		root, err := ReadRoot(remote.From(t.Context(), store), got)
		must(t, err)
		image, err := root.Image()
		must(t, err)
		want.RootSize = got.RootSize
		if got != want || !reflect.DeepEqual(root.Partitions, examplePartitions) || root.Static["num.partitions"] != "3" ||
			image.Overrides(msg.TopicResource, "t")["retention.ms"] != "5" {
			t.Errorf("got %+v with %+v, want %+v with the example", got, root, want)
		}
	}
}
