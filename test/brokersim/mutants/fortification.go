package main

// lateNews lets raft messages overtake the news of links.
var lateNews = cut{"partitions/link_news.go", "if !p.lacksNews.Load() {\n\t\treturn\n", "if GONE || !p.lacksNews.Load() {\n\t\treturn\n"}

// fortificationMutants are the guards of groups without ticks.
var fortificationMutants = []mutant{
	{"session of a promise", []cut{lateNews, {"partitions/leadership/loss.go", "if c.Promised() { // the news",
		"if GONE && c.Promises.given.node == node { c.Promises.given = promise{} }\nif c.Promised() { // the news"}},
		"late-news isolate stall"},
	{"a promise outlasts the actor", []cut{{"partitions/leadership/promise.go", "if given.self != c.Self ||",
		"if GONE || given.self != c.Self ||"}}, "reopen drop-raft drop-entries"},
	{"stuck leaders release", []cut{{"partitions/sweep.go", "w.checkStuck(now, excused)",
		"if !GONE { w.checkStuck(now, excused) }"}}, "freeze"},
	{"no pings count after a release", []cut{{"partitions/leadership/support.go", "b != nil && b.cutoff.IsZero()",
		"!GONE && b != nil && b.cutoff.IsZero()"}}, "stick"},
	{"the wait after a release", []cut{{"partitions/leadership/promise.go", "if leaseOver {", "if GONE || leaseOver {"}}, "stick"},
	{"no pings count in a transfer", []cut{{"partitions/leadership/support.go", "s.backers.Store(nil)\n\ts.number++",
		"if !GONE { s.backers.Store(nil) }\ns.number++"}}, "transfer drop-raft drop-entries"},
	{"releases are repeated", []cut{sentOnce}, "reopen drop-notices"},
	{"commit indexes are repeated", []cut{sentOnce}, "drop-notices"},
	{"lost appends are repeated", []cut{neverOverdue}, "drop-entries"},
	{"lost acknowledgements are repeated", []cut{neverOverdue}, "drop-raft"},
	{"commit index of a slow follower", []cut{{"partitions/leadership/notices.go", "if p.fortified() &&",
		"if GONE { commit = c.replica.Commit() }\nif p.fortified() &&"}}, "drop-entries"},
	{"idle members are caught up", []cut{{"partitions/leadership/fortify.go", "p.noteComplete(c.replica.Commit(), now)",
		"if !GONE { p.noteComplete(c.replica.Commit(), now) }"}}, ""},
	{"fortified members leave the ISR", []cut{{"partitions/leadership/followers.go", "return p.complete() ||",
		"return GONE && p.fortified() || p.complete() ||"}}, "drop-entries"},
}

var (
	sentOnce     = cut{"partitions/sweep_notices.go", "now.Sub(f.sentAt) >= patience", "!GONE && now.Sub(f.sentAt) >= patience"}
	neverOverdue = cut{"partitions/sweep.go", "overdue.take(&w.waitsSince)", "!GONE && overdue.take(&w.waitsSince)"}
)

func init() { mutants = append(mutants, fortificationMutants...) }
