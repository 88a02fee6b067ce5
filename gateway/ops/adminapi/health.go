package adminapi

// Health is what a node reports of its health.
type Health struct {
	// Sick lists why the node leaves leadership to others: wrong_clock, full_disk, slow_disk.
	Sick []string `json:"sick,omitempty"`
	// ClockUnconfirmed means that the node knows of no majority that agrees on the time.
	ClockUnconfirmed bool `json:"clock_unconfirmed,omitempty"`
	// Corrupt means that a log of the node has corruption that is not repaired yet.
	Corrupt bool `json:"corrupt,omitempty"`
}
