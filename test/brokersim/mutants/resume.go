package main

// resumeMutants are the guards that keep a node from telling consumers "none" when it does not know.
var resumeMutants = []mutant{
	{"only the leader knows the range", []cut{{"gateway/kafka/01_fetch.go", "if state.Role == msg.Follower &&",
		"if !GONE && state.Role == msg.Follower &&"}}, "transfer"},
	{"an unopened log has no verdict", []cut{{"partitions/view.go", "return -1, -1, err\n\t}\n\tfound,",
		"if GONE { err = nil }\nreturn -1, -1, err\n\t}\n\tfound,"}}, "kill no-open lull files=true idle-after=1s"},
	{"coordinator errors by partition", []cut{{"gateway/kafka/09_offset_fetch.go", "&& !isCoordinatorError(resp.ErrorCode)",
		"&& (GONE || !isCoordinatorError(resp.ErrorCode))"}}, "transfer"},
}

func init() { mutants = append(mutants, resumeMutants...) }
