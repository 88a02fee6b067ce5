// Package fairness tests that no way to consume starves a partition while all partitions have a backlog. A test that drains its topics
// before it judges can't see that. ways_test.go has a row for each way, and fairness_test.go runs each row in every situation.
package fairness
