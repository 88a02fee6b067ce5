package partitions

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// FileLinks sends messages about log files to other nodes. Peers pass incoming ones to Host.ReceiveFiles.
type FileLinks = transfer.Links

func newTransfers(h *Host) *transfer.Node {
	return transfer.New(transfer.Options{
		System: h.o.System, Links: h.o.Files, Log: h.o.Log, Rate: h.o.TransferRate, TickInterval: h.o.TickInterval, RoundTrip: h.roundTrip,
		Degraded: h.o.Degraded,
		Receive:  func(log string, m wal.Manifest) (*wal.Incoming, error) { return h.store.Files().Receive(log, m) },
		Deliver: func(m *transfer.Received) {
			if p, here := h.Partition(m.ID); here {
				_ = p.Post(m) // the other node repeats it
			}
		},
	})
}

// ReceiveFiles handles another node's message about files. The payload belongs to the host from now on.
func (h *Host) ReceiveFiles(from msg.NodeID, payload []byte) {
	if h.files != nil {
		h.files.HandleFrame(from, payload)
	}
}

// FileTransfers lists the file transfers to this node, ordered by partition.
func (h *Host) FileTransfers() []transfer.Status {
	if h.files == nil {
		return nil
	}
	return h.files.Fetching()
}

// SetTransferRate changes HostOptions.TransferRate. Without a host, or HostOptions.Files, it does nothing.
func (h *Host) SetTransferRate(bytes int64) {
	if h != nil && h.files != nil {
		h.files.SetRate(bytes)
	}
}
