// Package coordinator has no code. The packages below it make the decisions that span partitions. Their state is itself stored in
// partitions, and a coordinator works on the node that leads its partition, so raft's failover is also the coordinator's.
//
// The cluster, whose state is in __cluster_metadata:
//
//	metadata    the records of that log, and the image that every node builds from them; actors/configs defines all configs
//	controller  decides every change of the cluster, and proposes it as records
//	planner     plans where replicas and leaders move, for the controller
//	bootstrap   decides whether a starting node founds a cluster or joins one
//
// Groups and transactions:
//
//	group       consumer, streams and share groups, in __consumer_offsets
//	txn         transactions, in __transaction_state
//	statelog    the actor around both pure cores: it loads their log, and responds only once their records are committed
//
// The object store:
//
//	collector   takes restore points, and deletes the objects that nothing refers to
//	points      the format of restore points
//
// The gateway imports only metadata, and addresses the coordinators through actors/msg. Begin with coordinator/controller/doc.go for the
// cluster, and with coordinator/statelog/doc.go for groups and transactions.
package coordinator
