package model

// ReportTag is a tagged field of Kafka's DescribeConfigs. In a request it is empty or ReportFiles, and in the response it has the
// node's report for `troupe cluster doctor` as JSON.
const ReportTag = 0x747264

// ReportFiles also requests the node's log and metrics.
const ReportFiles = "files"
