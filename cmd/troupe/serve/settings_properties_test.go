package serve

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func TestServerPropertiesBecomeSettings(t *testing.T) {
	const file = "# f\xfcr Tests: a\n\nprocess.roles=broker,controller\nnode.id = 3 \nbroker.rack=a\nlog.dir=/x\nlog.dirs=/a,/b\n" +
		"listeners=PLAINTEXT://:9092,\\\n  CONTROLLER://:9093\nadvertised.listeners=PLAINTEXT://a:9092,CONTROLLER://a:9093\n" +
		"controller.listener.names=CONTROLLER\ncontroller.quorum.voters=3@a:9093\nnum.partitions=3\n"
	s, err := resolved(t, []string{"--rack", "b"}, nil, file)
	if err != nil {
		t.Fatal(err)
	}
	o, err := s.node(io.Discard)
	if err != nil || o.ID != 3 || o.Rack != "b" || o.Dir != "/a" || !slices.Equal(o.OtherDirs, []string{"/b"}) ||
		o.Static["num.partitions"] != "3" || len(o.Kafka) != 1 || o.Kafka[0].Bind != ":9092" || o.Kafka[0].Advertise != "a:9092" {
		t.Errorf("got %+v, %v, want node 3 in rack b with /a and /b, 3 partitions, and one listener", o, err)
	}
	if want := "log.dirs is read as --data"; !slices.Contains(s.fileNotes, want) {
		t.Errorf("got the notes %q, want %q among them", s.fileNotes, want)
	}
}

func TestServerPropertiesThatWouldMeanSomethingElseAreRejected(t *testing.T) {
	for file, want := range map[string]string{
		"process.roles=controller":                   "use the file of a broker",
		"process.roles=broker":                       "give --seeds",
		"controller.quorum.voters=1@a:9093,2@b:9093": "give --seeds",
		"broker.id=2\nzookeeper.connect=a:2181":      "give --seeds",
		"num.partitions: 3":                          `put it below "set:"`,
	} {
		if _, err := resolved(t, nil, nil, file); err == nil || !strings.Contains(err.Error(), want) || !cli.IsMisuse(err) {
			t.Errorf("%s: got %v, want a misuse that says %q", file, err, want)
		}
	}
}

func TestClientListenerOfAFileGetsTheDefaultPeerPort(t *testing.T) {
	for host, want := range map[string]string{"": "off", "localhost": "off", "10.0.0.1": "127.0.0.1:9093"} {
		if s, err := resolved(t, nil, nil, "listeners=PLAINTEXT://"+host+":9093"); err != nil || s.peer != want {
			t.Errorf("host %q: got the peer listener %s and %v, want %s", host, s.peer, err, want)
		}
	}
}

func TestKeysOfZooKeeperAreIgnoredWithANote(t *testing.T) {
	s, err := resolved(t, []string{"--seeds", "a:9093,b:9093"}, nil, "zookeeper.connect=a:2181\nzookeeper.connection.timeout.ms=18000\n")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.node(io.Discard); err != nil || len(s.fileNotes) != 2 {
		t.Errorf("got %v and the notes %q, want no error and a note for each key", err, s.fileNotes)
	}
}

func TestDirectoryOfKafkaIsRejected(t *testing.T) {
	kafka := t.TempDir()
	if err := os.WriteFile(filepath.Join(kafka, "meta.properties"), []byte("node.id=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dirs := range []string{kafka, kafka + "/troupe", t.TempDir() + "," + kafka} {
		s, err := resolved(t, nil, nil, "log.dirs="+dirs)
		if err == nil {
			_, err = s.node(io.Discard)
		}
		if err == nil || !strings.Contains(err.Error(), kafka+" belongs to Kafka") {
			t.Errorf("%s: got %v, want an error that names Kafka's directory", dirs, err)
		}
	}
}
