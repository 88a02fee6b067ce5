package remote

import "github.com/troupe/troupe/actors/msg"

// insideRequests describes the requests with which a node answers HTTP clients: those of actors/msg/kafka.go and metrics.go,
// and the one with which group coordinators measure lags (actors/msg/logs.go).
func insideRequests() []codec {
	return []codec{
		newCodec("AskKafka", 1, toActor(msg.KafkaName), func(q *msg.AskKafka) []byte { return q.Response },
			func(q *msg.AskKafka, response []byte) error {
				q.Response = response
				return nil
			}),
		newCodec("ReadMetrics", 1, toActor(msg.MetricsName), func(q *msg.ReadMetrics) []msg.Metric { return q.Metrics },
			func(q *msg.ReadMetrics, metrics []msg.Metric) error {
				q.Metrics = metrics
				return nil
			}),
		newCodec("ReadThroughput", 1, toActor(msg.MetricsName), func(q *msg.ReadThroughput) []msg.Throughput { return q.Intervals },
			func(q *msg.ReadThroughput, intervals []msg.Throughput) error {
				q.Intervals = intervals
				return nil
			}),
		newCodec("ReadActivity", 1, toActor(msg.ActivityName), func(q *msg.ReadActivity) []byte { return q.Report },
			func(q *msg.ReadActivity, report []byte) error {
				q.Report = report
				return nil
			}),
		newCodec("ReadRefusals", 1, toActor(msg.MetricsName), func(q *msg.ReadRefusals) []msg.Refusal { return q.Refusals },
			func(q *msg.ReadRefusals, refusals []msg.Refusal) error {
				q.Refusals = refusals
				return nil
			}),
		newCodec("ReadLogs", 1, toActor(msg.LogsName), func(q *msg.ReadLogs) [2][]int64 { return [2][]int64{q.Starts, q.Ends} },
			func(q *msg.ReadLogs, offsets [2][]int64) error {
				q.Starts, q.Ends = offsets[0], offsets[1]
				return nil
			}),
		newCodec("ReadDeletions", 1, toActor(msg.DeletionsName), func(q *msg.ReadDeletions) []int64 { return q.Before },
			func(q *msg.ReadDeletions, before []int64) error {
				q.Before = before
				return nil
			}),
		newCodec("ReadFetches", 1, toActor(msg.DeletionsName), func(q *msg.ReadFetches) []msg.Fetches { return q.Fetches },
			func(q *msg.ReadFetches, all []msg.Fetches) error {
				q.Fetches = all
				return nil
			}),
		newCodec("ReadTimestamps", 1, toActor(msg.TimestampsName), func(q *msg.ReadTimestamps) []int64 { return q.Timestamps },
			func(q *msg.ReadTimestamps, all []int64) error {
				q.Timestamps = all
				return nil
			}),
	}
}

// toActor returns a function that reports whether an actor has this name.
func toActor(name string) func(string) bool { return func(actor string) bool { return actor == name } }
