package doctor

import (
	"slices"

	"github.com/troupe/troupe/actors/configs"
)

// RestorePoints is what a node knows of the cluster's restore points.
type RestorePoints struct {
	HasStore bool `json:"has_store"`
	// AgeSeconds is that of the newest point, or -1. IntervalSeconds is 0 unless they are enabled.
	AgeSeconds      float64 `json:"age_seconds"`
	IntervalSeconds float64 `json:"interval_seconds"`
	// Corrupt is set by the controller if its last search for garbage has found that points lack objects.
	Corrupt bool `json:"corrupt,omitempty"`
	// Leaderless are some of the topics that prevent points.
	Leaderless []string `json:"leaderless,omitempty"`
	// Unclaimed is set if the cluster was restored, and has no claim in the store.
	Unclaimed bool `json:"unclaimed,omitempty"`
}

// manualPointSeconds is the interval that is expected of points which an operator's own schedule takes.
const manualPointSeconds = 24 * 60 * 60

// checkRestorePoints warns of a store from which the cluster could not be restored, or only to an old state.
func (all *findings) checkRestorePoints(e *Examination) {
	if slices.ContainsFunc(e.nodes, func(n *node) bool { return n.report != nil && n.report.RestorePoints.Unclaimed }) {
		all.add(Problem, "disks", "the restored cluster has no claim in the object store, so the original may delete objects that it needs",
			"unless this is a rehearsal, keep the original stopped until the nodes may write to the store, and run without "+
				"--restore-read-only")
	}
	at := slices.IndexFunc(e.nodes, func(n *node) bool { return n.report != nil && n.report.RestorePoints.HasStore })
	lacksStore := func(n *node) bool {
		return n.report != nil && (n.report.ObjectStoreMissing || n.report.ObjectStoreFailing)
	}
	if at < 0 || e.nodes[at].report.AwaitsAdoption || slices.ContainsFunc(e.nodes, lacksStore) { // the remedies for these come first
		return
	}
	if slices.ContainsFunc(e.nodes, func(n *node) bool { return n.report != nil && n.report.RestorePoints.Corrupt }) {
		all.add(Warning, "disks", "restore points have lost objects",
			"run `troupe cluster backup`, then `troupe storage points --verify`; see docs/reference/taking-points.md#corrupt-points")
	}
	for _, topic := range e.nodes[at].report.RestorePoints.Leaderless {
		all.add(Warning, "disks", "no restore point can be taken, since topic "+topic+" has a partition without a leader",
			configs.LeaderlessRemedy(topic))
	}
	p, remedy := e.nodes[at].report.RestorePoints, "run `troupe cluster backup`, which shows its progress or the obstacle"
	if p.IntervalSeconds == 0 {
		p.IntervalSeconds, remedy = manualPointSeconds, "run `troupe cluster config --set "+configs.PointsEnable+"=true`"
	}
	switch {
	case p.AgeSeconds < 0:
		all.add(Warning, "disks", "the cluster has taken no restore point, so its object store is no backup", remedy)
	case p.AgeSeconds > 2*p.IntervalSeconds:
		all.add(Warning, "disks", "the newest restore point is outdated", remedy)
	}
}
