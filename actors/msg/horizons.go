package msg

// ReadHorizons asks the actor LogsName which records of the logs that its node leads are beyond an age or a size.
type ReadHorizons struct {
	Completion
	Logs []LogLimits `json:"Logs"`
	// Horizons is the answer for each log.
	Horizons []Horizon `json:"-"`
}

// LogLimits is one log of ReadHorizons. A negative limit is not asked for. Asking for Time opens an idle log.
type LogLimits struct {
	ID TopicPartition `json:"ID"`
	// Time is in milliseconds since 1970.
	Time  int64 `json:"Time"`
	Bytes int64 `json:"Bytes"`
}

// Horizon has the first offsets that are within LogLimits, or -1 for unknown. BySize assumes records of equal size.
type Horizon struct {
	ByTime int64 `json:"byTime"`
	BySize int64 `json:"bySize"`
}
