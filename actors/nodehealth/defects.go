package nodehealth

// Defects are faults that only the node itself can see. Unlike a sickness, they move no leaders. They are reported so that any node can
// judge the whole cluster. A report has room for 15 bits, whose meanings are in gateway/ops/clusterhealth. A release ignores those that it
// does not know.
type Defects uint16
