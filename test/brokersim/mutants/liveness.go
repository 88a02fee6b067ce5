package main

// livenessMutants are the guards that only production's settings and the check of convergence reach.
var livenessMutants = []mutant{
	{"a closed log shows its end", []cut{{"partitions/idle_actor.go", "r.idleness.log = log",
		"r.idleness.log = log\nif GONE && r.hosted.log != nil { r.idleness.log = r.hosted.log }"}}, "lull"},
	{"round of the first heartbeat", []cut{{"partitions/replica/ready.go", "elected := rd.SoftState != nil &&",
		"elected := !GONE && rd.SoftState != nil &&"}}, "transfer kill step-delay=60ms throughput=64"},
	{"followers seal expired files", []cut{{"partitions/replica/retention.go", "if u.checkTail &&", "if !GONE && u.checkTail &&"}}, ""},
}

func init() { mutants = append(mutants, livenessMutants...) }
