package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// sayOmitted names the kinds of state that no backup has. Looking for them would take permissions on the whole cluster.
func (o *Options) sayOmitted() {
	// These are named where they occur, or are nothing that a restored topic could miss.
	unlisted := []*kinds.Kind{kinds.Delays, kinds.Jobs, kinds.Placement, kinds.DeletedTopics, kinds.DeletedOffsets, kinds.Members,
		kinds.Cluster}
	var names []string
	for _, k := range kinds.All {
		if !k.CarriedBy(kinds.Backup) && !slices.Contains(unlisted, k) {
			names = append(names, k.Name)
		}
	}
	if !o.Quiet {
		fmt.Fprintf(o.Says, "not part of a backup: %s\n", strings.Join(names, ", "))
	}
}
