package explain

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
)

const lagFullDisk = "full disk"

// fullDisk says that a group's coordinator has a full disk, or is "". Such a coordinator rejects joins, commits and the reports of workers,
// so clients that run look absent or stuck.
type fullDisk string

func (in inquiry) fullDiskOf(group string) fullDisk {
	id, exists := route.Groups.PartitionOf(in.Image(), group)
	led, known := in.Directory.Leadership(id)
	if !exists || !known || in.Health == nil {
		return ""
	}
	if status, _ := in.Health(led.Leader); status.Sick&msg.FullDisk == 0 {
		return ""
	}
	return fullDisk(fmt.Sprintf("its coordinator, node %d, has a full disk: free some space there", led.Leader))
}

// replaces reports whether the disk explains a lag for which a reason blames the clients.
func (d fullDisk) replaces(reason string) bool {
	return d != "" && (reason == lagNoOwner || reason == lagNotPolling || reason == lagNotCommitting || reason == lagTooSlow)
}

// ofPartition returns the reason of a partition and its sentence, which it may replace.
func (d fullDisk) ofPartition(reason, why string) (_, _ string) {
	if d.replaces(reason) {
		return lagFullDisk, "the group can't save its progress, since " + string(d)
	}
	return reason, why
}

func (d fullDisk) correct(v *Verdict) {
	if d.replaces(v.Reason) {
		v.Reason, v.Why, v.Problem = lagFullDisk, "can't save its progress, since "+string(d), true
	}
}
