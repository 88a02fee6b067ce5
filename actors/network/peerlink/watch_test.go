package peerlink

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
)

// recordGone returns an option that makes a node report calls of Gone.
func recordGone(id msg.NodeID) (gone chan msg.NodeID, change func(*Options)) {
	gone = make(chan msg.NodeID, 8)
	return gone, func(o *Options) {
		if o.Self.Node == id {
			o.Gone = func(node msg.NodeID) { gone <- node }
		}
	}
}

func awaitGone(t *testing.T, gone chan msg.NodeID, want msg.NodeID) {
	t.Helper()
	select {
	case node := <-gone:
		if node != want {
			t.Errorf("node %d is gone, want %d", node, want)
		}
	case <-time.After(hangTimeout):
		t.Errorf("node %d is not known to be gone", want)
	}
}

// awaitWatch waits until the link to a peer has its watch.
func (n *node) awaitWatch(peer msg.NodeID) {
	n.t.Helper()
	poll.NoError(n.t, func() error {
		return poll.Want(slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return p.Node == peer && p.Watched }),
			"got %v, want a watch", n.log)
	})
}

// Something resets the link, and refuses or closes new connections, while the process behind it still runs.
func TestRefusedConnectionIsNotReportedGone(t *testing.T) {
	for _, c := range []struct {
		name   string
		refuse func(p *tcpproxy.Proxy, b *node)
		mend   func(a, b *node)
	}{
		{"refused", func(p *tcpproxy.Proxy, _ *node) { _ = p.Listener.Close() }, func(a, b *node) {
			a.Connect(2, b.endpoint())
		}},
		{"closed by a peer that is busy", func(_ *tcpproxy.Proxy, b *node) {
			for range maxHandshakes {
				b.handshakes <- struct{}{}
			}
		}, func(_, b *node) {
			for range maxHandshakes {
				<-b.handshakes
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			gone, change := recordGone(1)
			a, b, p := linked(t, change)
			c.refuse(p, b)
			p.Reset()
			a.awaitEvents("up 2, down 2")
			a.awaitLine("no link to a peer")
			time.Sleep(100 * time.Millisecond) // so that a wrong answer would show
			c.mend(a, b)
			a.awaitEvents("up 2, down 2, up 2")
			if len(gone) > 0 {
				t.Errorf("node %d is taken for gone, and it lives", <-gone)
			}
		})
	}
}

func TestDisconnectIsNotReportedGone(t *testing.T) {
	noLeaks(t)
	gone, change := recordGone(2)
	oa, ob := options(1), options(2)
	change(&ob)
	a, b := start(t, oa), start(t, ob)
	a.Connect(2, b.endpoint())
	b.awaitEvents("up 1")
	a.awaitWatch(2)
	b.awaitWatch(1)
	a.Disconnect(2)
	b.awaitEvents("up 1, down 1")
	a.Connect(2, b.endpoint())
	b.awaitEvents("up 1, down 1, up 1")
	b.awaitWatch(1)
	if len(gone) > 0 {
		t.Fatalf("node %d is taken for gone, and it lives", <-gone)
	}
	a.end()
	awaitGone(t, gone, 1)
}

// The process behind a link is killed. Its address then refuses connections, but only the end of the watch proves it.
func TestKilledProcessIsReportedGone(t *testing.T) {
	testKilledProcess(t, "")
}

func TestKilledProcessIsReportedGoneWithTLS(t *testing.T) {
	testKilledProcess(t, writeCertificate(t, newAuthority(t), certificates.Subject{Name: "node", Node: true, Valid: time.Hour}))
}

// testKilledProcess kills a process behind a link. Both nodes use the certificates in a directory, "" for none.
func testKilledProcess(t *testing.T, dir string) {
	const childVariable, certificatesVariable = "LINK_TEST_PEER", "LINK_TEST_CERTIFICATES"
	if at := os.Getenv(childVariable); at != "" {
		runPeer(t, at, os.Getenv(certificatesVariable))
		return
	}
	gone, change := recordGone(1)
	o := options(1)
	if dir != "" {
		o.Security = Security{Certificates: openCertificates(t, dir, clock.System()), Required: true}
	}
	change(&o)
	a := start(t, o)
	text, err := json.Marshal(endpointOf(a.listener))
	if err != nil {
		t.Fatal(err)
	}
	child := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"="+string(text), certificatesVariable+"="+dir)
	child.Env = append(child.Env, "TMPDIR="+t.TempDir()) // it can't remove its own files
	input, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	a.awaitEvents("up 2")
	a.awaitWatch(2)
	if err := child.Process.Kill(); err != nil {
		t.Error(err)
	}
	_ = child.Wait()
	awaitGone(t, gone, 2)
}

// runPeer runs node 2 until the process is killed or the test has ended.
func runPeer(t *testing.T, at, dir string) {
	var to msg.Endpoint
	if err := json.Unmarshal([]byte(at), &to); err != nil {
		t.Fatal(err)
	}
	o := options(2)
	o.DeadAfter = 50 * time.Millisecond // a higher node dials after that
	if dir != "" {
		o.Security = Security{Certificates: openCertificates(t, dir, clock.System()), Required: true}
	}
	start(t, o).Connect(1, to)
	_, _ = os.Stdin.Read(make([]byte, 1))
}
