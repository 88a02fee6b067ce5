package perf

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

// Result is the outcome of a measurement. Sizes are those of the records' values.
type Result struct {
	Seconds float64 `json:"seconds"`
	// Acknowledged and Received count the records of the measured time. Received is the sum over all consumers.
	Acknowledged int64 `json:"acknowledged"`
	Received     int64 `json:"received"`
	// Failed counts records without an acknowledgement, once one was rejected or has timed out. That ends the measurement.
	Failed int64 `json:"failed"`
	// Missing counts acknowledged records that a consumer did not receive, once for each consumer.
	Missing           int64   `json:"missing"`
	RecordsPerSecond  float64 `json:"records_per_second"`
	MiBPerSecond      float64 `json:"mib_per_second"`
	ReceivedPerSecond float64 `json:"received_per_second"`
	// Acknowledgement is how long the producer waited: for each record of Latency, and for each request of Throughput.
	Acknowledgement Summary `json:"acknowledgement"`
	// ClientCores is the CPU that this process used.
	ClientCores float64 `json:"client_cores"`
	// ClientLimited says that the figures describe the client rather than the cluster. A warning has the reason.
	ClientLimited bool     `json:"client_limited"`
	Warnings      []string `json:"warnings"`
}

// complete derives the rates from the counts, and adds the warnings that both measurements have. cores is what the client can use.
func (r *Result) complete(l Load, cores int, throttled bool) {
	r.RecordsPerSecond, r.ReceivedPerSecond = float64(r.Acknowledged)/r.Seconds, float64(r.Received)/r.Seconds
	r.MiBPerSecond = r.RecordsPerSecond * float64(l.RecordSize) / (1 << 20)
	r.Warnings = []string{}
	if r.ClientCores >= 0.85*float64(cores) {
		r.blameClient("it used %.1f of the %d cores that it can use; give it more cores and connections, or run several clients",
			r.ClientCores, cores)
	}
	if throttled {
		r.warn("the cluster throttled the client, so the figures show a quota")
	}
}

func (r *Result) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Result) blameClient(format string, args ...any) {
	r.ClientLimited = true
	r.warn("the client was the limit: "+format, args...)
}

// errStalled is the cause of records that are missing although the cluster has reported no error.
var errStalled = errors.New("the consumers stopped receiving records")

// verdict returns the error of a measurement that ended because of cause, which may be nil.
func (r *Result) verdict(cause error) error {
	var what string
	switch {
	case r.Failed > 0:
		what = fmt.Sprintf("%d of the records failed", r.Failed)
	case r.Missing > 0:
		what = fmt.Sprintf("%d of the acknowledged records are missing", r.Missing)
	default:
		return cause
	}
	if cause == nil {
		return errors.New(what)
	}
	return fmt.Errorf("%s: %w", what, cause)
}

// cpuTime returns what this process has used so far.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
