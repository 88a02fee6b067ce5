package main

const (
	collectorCore   = "coordinator/collector/core.go"
	collectorRound  = "coordinator/collector/round.go"
	collectorClaims = "coordinator/collector/claims.go"
	collectorRules  = "coordinator/controller/collector.go"
	localRetention  = "partitions/replica/local_retention.go"
)

// never makes a condition false.
func never(file, condition string) cut { return cut{file, condition, "!GONE && " + condition} }

// endsUnchecked removes the second guard against copies and rollbacks, which would hide the lack of the first.
var endsUnchecked = never("coordinator/collector/snapshots.go", "ends[i] > s.end")

// deletionMutants are the rules by which files and objects of tiered topics are deleted.
var deletionMutants = []mutant{
	{"an upload is read back", []cut{never("partitions/upload/object.go", "err == nil {\n\t\t_, err = remote.ReadFooter")}, "bucket-drops"},
	{"only uploaded files are dropped", []cut{{localRetention, "for m.covers(segments[n:]) &&",
		"for (GONE && n+1 < len(segments) || m.covers(segments[n:])) &&"},
		{localRetention, "t.dropTo, t.checkedTo = 0, 0", "t.dropTo, t.checkedTo = 0, 0\nif GONE { checkedTo = math.MaxInt64 }"},
	}, "bucket-down"},
	{"footers are read before a drop", []cut{never(localRetention, "s.NextOffset > max(checkedTo,")}, "lose-object"},
	{"a lost object keeps its files", []cut{never("partitions/replica/remote_check.go", "len(segments) > 0 && o.To >")},
		"lose-object bucket-drops"},
	{"low space drops only uploaded files", []cut{{localRetention, "for i, s := range segments[:dispensable] {",
		"if GONE && c.LowOnSpace() && len(segments) > 1 { return segments[1].FirstIndex }\nfor i, s := range segments[:dispensable] {"}},
		"disks-low bucket-down"},
	{"a release waits for every member", []cut{never("partitions/replica/remote_release.go", "p.localStart.offset > c.logStart")},
		"stop-tiering"},
	{"a rebuild copies duplicates", []cut{never("partitions/upload/rebuild.go", "p.Duplicated {")}, "lose-manifest"},
	{"a lost manifest ends the round", []cut{never(collectorRound, "r.audit.lostManifest != nil")}, "lose-manifest"},
	{"reports follow the listing", []cut{
		{collectorRound, "const deletionsPerRound", "var earlier = map[msg.TopicPartition]msg.ObjectReport{}\nconst deletionsPerRound"},
		{collectorRound, "r.reported[of.ID] = true", "r.reported[of.ID] = true\nif old, ok := earlier[of.ID]; GONE && ok { of = old }\n" +
			"earlier[of.ID] = of"},
	}, ""},
	{"uploads in flight are live", []cut{never(collectorRound, `of.Upload != "" {`)}, "bucket-slow"},
	{"only a leader reports", []cut{
		{"coordinator/collector/actor.go", "s.ServesAsLeader(", "GONE && id.Topic != msg.MetadataTopicID || s.ServesAsLeader("},
		// the table of leaders is seldom wrong for long
		{"coordinator/collector/perform.go", "byLeader[l.Leader] = ", "if GONE { l.Leader = l.Leader%3 + 1 }\nbyLeader[l.Leader] = "},
	}, "bucket-slow"},
	{"every partition reports", []cut{{collectorRound, "if !r.reported[id] {", "if GONE { r.reported[id] = true }\nif !r.reported[id] {"}},
		"isolate pause"},
	{"every manifest is read", []cut{never("coordinator/collector/perform.go", "err != nil {\n\t\t\treturn err")}, "bucket-flips"},
	{"a mark covers all forks", []cut{never(collectorRules, "q.State.Marks != present.Marks")}, "slow"},
	{"a mark fences prepared forks", []cut{never(collectorRules, "t.Prepared.Marks !=")}, ""},
	{"unknown keys are kept", []cut{never(collectorRound, "!ok {")}, ""},
	{"the grace period", []cut{{collectorRound, "if garbage.has(key) &&", "if GONE || garbage.has(key) &&"}}, ""},
	{"the grace is monotonic", []cut{{collectorCore, "case now.Sub(c.markedAt) >= c.grace:",
		"case now.Sub(c.markedAt) >= c.grace, GONE && now.Round(0).Sub(c.markedAt) >= c.grace:"}}, "clock"},
	{"only waited time is inherited", []cut{{"coordinator/collector/handover.go", "counted := min(",
		"if GONE { waited = c.grace.Milliseconds() }\ncounted := min("}}, "power"},
	{"an unknown claim suspends", []cut{never(collectorClaims, "deletes && len(k.foreign) > 0"), endsUnchecked}, "copy"},
	{"a missing claim suspends", []cut{never(collectorClaims, "deletes && !k.found"), endsUnchecked}, "copy bucket-hides"},
	{"claims are repeated", []cut{never(collectorClaims, "now.Sub(k.listedAt) >= c.claimInterval()"),
		never(collectorRound, "len(c.doomed) > 0"), endsUnchecked}, "copy"},
	{"a later term suspends", []cut{never(collectorRound, "term > uint64(of.Epoch)")}, "later-term"},
	{"a rollback suspends", []cut{never("coordinator/controller/lost.go", "len(q.Banned) == 0"), endsUnchecked},
		"roll-back caching=true"},
	{"an older disk suspends", []cut{never(collectorRules, "len(p.Replicas) == 1"), endsUnchecked}, "roll-back"},
	{"adoption discards marks", []cut{never(collectorCore, "state.Adoptions != c.state.Adoptions")}, "bucket-hides"},
	{"adoption frees later terms", []cut{{collectorRound, `r.ahead != "" && !c.state.Leftovers`,
		`r.ahead != "" && (GONE || !c.state.Leftovers)`}}, "later-term"},
}

func init() { mutants = append(mutants, deletionMutants...) }
