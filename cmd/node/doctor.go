package node

import (
	"encoding/json"
	"maps"
	"runtime/pprof"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/ops/doctor"
)

// doctorReport returns the node's doctor.Report as JSON.
func (n *Node) doctorReport(withFiles bool, sees func(topic string) bool) []byte {
	r := n.health.Report(sees)
	r.Machine, r.Memory, r.Version, r.Seeds = doctor.ThisMachine(), n.o.Memory, n.o.Version, n.o.Seeds
	r.LogLevel = max(n.log.GetLevel(), zerolog.GlobalLevel()).String()
	r.Faults, r.OtherPasswords = n.faults(sees), n.usersWithOtherPasswords()
	r.ExpiringJobs = n.actors.coordinators.Losses.Expiring.Load()
	if n.o.TLS != nil {
		r.CertificateExpires = n.o.TLS.Expires()
	}
	if n.directories != nil { // a simulation has none, and no sockets
		r.ReceiveBuffers = doctor.MeasureReceiveBuffers(
			append(slices.Collect(maps.Values(n.KafkaAddrs())), n.HTTPAddr(), n.NATSAddr(), n.WebSocketAddr()))
		for _, d := range n.directories.Status() {
			r.Directories = append(r.Directories, doctor.Directory{Path: d.Path, FileSystem: doctor.FileSystem(d.Path),
				Free: d.Free, Total: d.Total, Anonymous: doctor.OnAnonymousVolume(d.Path)})
		}
	}
	if withFiles {
		r.Files = n.bundledFiles()
	}
	text, _ := json.Marshal(r) // it has nothing that could fail
	return text
}

func (n *Node) bundledFiles() map[string]string {
	files := map[string]string{"metrics.txt": n.meter.Text()}
	if n.o.RecentLog != nil {
		files["log.jsonl"] = n.o.RecentLog.Redacted()
	}
	if n.o.Pprof {
		var stacks strings.Builder                        // writes to it don't fail
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // this format has no arguments of calls
		files["goroutines.txt"] = stacks.String()
	}
	return files
}
