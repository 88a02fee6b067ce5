// Package replicas makes the partitions of a node follow the cluster's metadata: it starts those that the image places in this data
// directory, sends them their configs and members, and deletes those that were deleted or have moved away.
//
// It decides nothing about placement, which is the controller's job. It connects coordinator/metadata and partitions, which may not
// import each other.
package replicas
