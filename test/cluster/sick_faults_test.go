package cluster

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
)

// sickFault is a fault in a cluster of three nodes. n is the one that it strikes.
type sickFault struct {
	name string
	// cause is what the cluster must report, or "" if it heals before anybody could ask.
	cause clusterhealth.Cause
	// givesWay means that the node must lead none of the load's partitions, and blocks that `troupe cluster check` must fail.
	givesWay, blocks bool
	// fatal means that the remedy may lose the latest records, so the load ends before the fault.
	fatal bool
	// options are Direct if there are none. prepare is called for each node, before its first start.
	options []Option
	prepare func(n *Node)
	// end does what the remedy asks of a person. Without it, only the remedy's commands are run.
	begin, end func(m *monitored, n *Node)
}

const month = 30 * 24 * time.Hour

func toNode(do func(*Node)) func(*monitored, *Node) { return func(_ *monitored, n *Node) { do(n) } }
func setClock(d time.Duration) func(*monitored, *Node) {
	return toNode(func(n *Node) { n.SetClock(d) })
}
func slowDisk(d time.Duration) func(*monitored, *Node) {
	return toNode(func(n *Node) { n.SlowDisk(d) })
}
func healWires(m *monitored, _ *Node) { m.Heal() }

var withWires, withTwoDisks, withStore = []Option{Room(0)}, []Option{Direct(), Disks(2)}, []Option{Direct(), Tiered()}

var sickFaults = []sickFault{
	{name: "killed", cause: "node_down", givesWay: true, blocks: true, begin: toNode((*Node).Kill), end: toNode((*Node).Start)},
	{name: "clock ahead", cause: "wrong_clock", givesWay: true, begin: setClock(month), end: setClock(0)},
	{name: "clock behind", cause: "wrong_clock", givesWay: true, begin: setClock(-month), end: setClock(0)},
	{name: "full disk", cause: "full_disk", givesWay: true, blocks: true, begin: toNode((*Node).FillDisk), end: toNode((*Node).FreeDisk)},
	{name: "slow disk", cause: "slow_disk", givesWay: true, blocks: true, begin: slowDisk(2 * time.Second), end: slowDisk(0)},
	{name: "hung disk", cause: "slow_disk", givesWay: true, blocks: true, begin: slowDisk(time.Hour), end: slowDisk(0)},
	{name: "flipped bit", begin: toNode(flipSealedBit), end: toNode(verifyAndAwaitFetch)},
	{name: "failed second disk", cause: "offline_disk", blocks: true, options: withTwoDisks,
		begin: toNode(func(n *Node) { n.BreakOneDisk(n.Disks[1]) }),
		end:   toNode(func(n *Node) { restartAfter(n, func() { n.ReplaceDisks(n.Disks[1]) }) })},
	{name: "read-only second disk", cause: "offline_disk", blocks: true, options: withTwoDisks,
		begin: toNode(func(n *Node) { n.tell("read-only " + n.Disks[1]) }), end: toNode(func(n *Node) { restartAfter(n, func() {}) })},
	{name: "round trip of 1 s", cause: "broken_network", givesWay: true, blocks: true, options: withWires, begin: slowNetwork,
		end: healWires},
	{name: "one slow link", cause: "faulty_link", blocks: true, options: withWires, end: healWires,
		begin: func(m *monitored, n *Node) { m.Delay(2, n.ID, 900*time.Millisecond, 0) }},
	{name: "one cut link", cause: "relayed_link", blocks: true, options: withWires, end: healWires,
		begin: func(m *monitored, n *Node) { m.Cut(2, n.ID) }},
	{name: "blocked routes", cause: "blocked_route", options: withWires, begin: func(m *monitored, _ *Node) { m.BlockRoutes() },
		end: healWires},
	{name: "new addresses", begin: changeAddresses},
	{name: "unreachable store", cause: "no_object_store", givesWay: true, options: withStore, prepare: linkStore,
		begin: func(m *monitored, n *Node) {
			m.run("topic alter %s --set remote.storage.enable=true", traffic.Topic)
			must(m.t, os.Remove(n.spec.ObjectStore))
		},
		end: func(m *monitored, n *Node) { must(m.t, os.Symlink(m.ObjectStore(), n.spec.ObjectStore)) }},
	{name: "forgotten store", cause: "missing_store", options: withStore,
		begin: func(m *monitored, n *Node) {
			m.run("topic alter %s --set remote.storage.enable=true", traffic.Topic)
			restartAfter(n, func() { n.spec.ObjectStore = "" })
		},
		end: func(m *monitored, n *Node) { restartAfter(n, func() { n.spec.ObjectStore = m.ObjectStore() }) }},
	{name: "certificate of another CA", cause: "unusable_certificate", blocks: true, options: []Option{Direct(), TLS()},
		prepare: copyCertificates,
		begin: func(m *monitored, n *Node) {
			other, _, err := certificates.NewAuthority("other", time.Now(), certificateLife)
			must(m.t, err)
			renewCertificate(n, other)
		},
		end: func(m *monitored, n *Node) { renewCertificate(n, m.authority) }},
	{name: "recreated node", cause: "lost_partitions", begin: func(m *monitored, n *Node) {
		m.create("single", 1, nil)
		m.run("cluster move single:0 --to %d", n.ID)
		restartAfter(n, n.Wipe)
	}},
	{name: "ISR below its minimum", cause: "under_min_isr", blocks: true, end: toNode((*Node).Start), begin: func(m *monitored, n *Node) {
		m.create("strict", 3, map[string]*string{"min.insync.replicas": new("3")})
		n.Kill()
	}},
	{name: "lost majority", cause: "no_controller", blocks: true, fatal: true,
		begin: func(m *monitored, n *Node) {
			n.Kill()
			m.Node(2).Kill()
		},
		end: func(m *monitored, _ *Node) {
			m.run("cluster recover --unsafe --yes")
			m.run("partition recover --leaderless --unsafe --node 1 --yes")
			m.run("cluster decommission 2 --detach")
			m.run("cluster decommission 3 --detach")
		}},
	{name: "starved CPUs", begin: staysHealthy(90 * time.Millisecond)},
	{name: "round trips of 100 ms", options: []Option{Room(0), RoundTrip(100 * time.Millisecond)}, begin: staysHealthy(0)},
}

func restartAfter(n *Node, change func()) {
	n.Kill()
	change()
	n.Start()
}

func slowNetwork(m *monitored, n *Node) {
	for _, other := range m.All() {
		m.Delay(n.ID, other.ID, time.Second/2, 0)
		m.Delay(other.ID, n.ID, time.Second/2, 0)
	}
}

// changeAddresses restarts all nodes with other addresses for each other, and the right seeds.
func changeAddresses(m *monitored, _ *Node) {
	m.KillAll()
	peers, routes := ports.Free(m.t, len(m.nodes)), ports.Free(m.t, len(m.nodes))
	for i, n := range m.All() {
		n.spec.Peer, n.spec.Routes, n.spec.Seeds = peers[i], routes[i], peers
	}
	m.StartAll()
}

// linkStore gives a node a path of its own to the object store.
func linkStore(n *Node) {
	link := fmt.Sprint(n.spec.ObjectStore, n.ID)
	must(n.t, os.Symlink(n.spec.ObjectStore, link))
	n.spec.ObjectStore = link
}

// copyCertificates gives a node files of its own, which only its peers need.
func copyCertificates(n *Node) {
	own := fmt.Sprint(n.spec.Certificates, n.ID)
	must(n.t, os.CopyFS(own, os.DirFS(n.spec.Certificates)))
	n.spec.Certificates, n.spec.Protocol = own, auth.Plaintext
}

func renewCertificate(n *Node, by *certificates.Authority) {
	subject := certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Node: true, Valid: certificateLife}
	certificate, key, err := by.Issue(subject, time.Now())
	must(n.t, err)
	files := certificates.InDirectory(n.spec.Certificates)
	must(n.t, certificates.WriteFiles(files.Certificate, certificate, files.Key, key, true))
}

// staysHealthy checks that no node becomes sick within 20 s. Each is stopped for a part of every 100 ms, as by a container's CPU quota.
func staysHealthy(stopped time.Duration) func(*monitored, *Node) {
	const period, periods = 100 * time.Millisecond, 200
	return func(m *monitored, _ *Node) {
		var throttles sync.WaitGroup
		for _, n := range m.All() {
			time.Sleep(period / 3) // the nodes run at different times
			throttles.Go(func() {
				before := len(n.Log())
				for range periods {
					if stopped > 0 {
						n.signal(syscall.SIGSTOP)
						time.Sleep(stopped)
						n.Resume()
					}
					time.Sleep(period - stopped)
				}
				if got := n.Log()[before:]; strings.Contains(got, "is sick") {
					m.t.Errorf("node %d: got %s, want no sickness", n.ID, got)
				}
			})
		}
		throttles.Wait()
	}
}

func fetchedBy(n *Node) int64 { return Figure(n.t, n.HTTP, "troupe_transfers_in_bytes_total") }

func flipSealedBit(n *Node) {
	poll.Until(n.t, "there are sealed segments", func() bool { return len(segments(n.t, n)) > 3 })
	f, err := os.OpenFile(filepath.Join(n.Dir, segments(n.t, n)[1]), os.O_RDWR, 0)
	if err != nil {
		n.t.Fatal(err)
	}
	defer f.Close()
	const at = 100 << 10
	b := []byte{0}
	if _, err = f.ReadAt(b, at); err == nil {
		_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func verifyAndAwaitFetch(n *Node) {
	resp, err := http.Post("http://"+n.HTTP+"/admin/logs/verify?rate=0", "application/json", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		n.t.Fatalf("verifying the logs: got %s, %q and %v, want 200", resp.Status, text, err)
	}
	poll.Until(n.t, "the node has fetched what is corrupt", func() bool {
		return fetchedBy(n) > 0 && n.metrics(n.t)["troupe_partitions_corrupt"] == 0
	})
}
