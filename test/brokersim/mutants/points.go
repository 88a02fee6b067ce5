package main

const collectorSchedule = "coordinator/collector/schedule.go"

// pointMutants are the rules that keep restore points consistent and whole.
var pointMutants = []mutant{
	{"commits wait for a point", []cut{never("coordinator/txn/end.go", "q.Commit && c.hold != nil")}, "slow"},
	{"a point waits for markers", []cut{{"coordinator/txn/hold.go", "if c.hold.committing == 0", "if GONE || c.hold.committing == 0"}},
		"slow"},
	{"a point lists late aborts", []cut{never("partitions/upload/point.go", "!slices.Contains(base.Aborted, late)")}, ""},
	{"a point keeps its root", []cut{{collectorSchedule, "r.listing.keep(point.Root)", "if !GONE { r.listing.keep(point.Root) }"}}, ""},
	{"a point keeps its objects", []cut{never(collectorSchedule, "!r.shared[manifest.Key]")}, ""},
	{"every point is read", []cut{{"coordinator/collector/perform_points.go", "return o.readPoint(e)",
		"if err := o.readPoint(e); !GONE { return err }; return nil"}}, "bucket-flips"},
	{"the newest point stays", []cut{{collectorSchedule, "return slices.IndexFunc(declared,",
		"if GONE && now.Sub(declared[len(declared)-1].Time) >= c.schedule.Retention { return len(declared) }\n" +
			"return slices.IndexFunc(declared,"}}, ""},
	{"a new collector expires no point", []cut{never(collectorSchedule, "now.Sub(c.activeSince) < c.grace")}, "copy"},
	{"a young point stays", []cut{never(collectorSchedule, "now.Sub(d.Time) < c.schedule.Retention")}, ""},
	{"a point is live until it is deleted", []cut{{collectorSchedule, "\t\tr.expired = 0\n", "r.expired = 0\n" +
		"if first := r.declared[0]; GONE { r.declared = r.declared[1:]; return only(remove{[]string{points.Prefix + first.ID}}) }\n"}},
		"bucket-late"},
	{"no round runs during a point", []cut{{collectorCore, "case c.taking != nil:",
		"case c.taking != nil && !(GONE && c.taking.point.RootSize > 0 && (c.round != nil || now.Sub(c.markedAt) >= c.grace)):"},
		{collectorCore, "case c.pointIsDue(", "case c.taking == nil && c.pointIsDue("}}, "bucket-slow"},
	{"uploads for the next point are live", []cut{{collectorRound, "c.keepEntries()", "if !GONE { c.keepEntries() }"}}, "bucket-errors"},
}

func init() { mutants = append(mutants, pointMutants...) }
