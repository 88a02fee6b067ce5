// Package route sends requests to the coordinators of groups and transactional ids.
//
// A group or a transactional id is coordinated by the leader of the partition that its id hashes to, in the internal topic that stores
// the state of these coordinators. The package authorizes nothing, and needs no Broker: partitions use it before the node serves clients.
//
// router.go sends to one coordinator, and all.go to all of a kind. gather.go waits for the parts of a response.
package route
