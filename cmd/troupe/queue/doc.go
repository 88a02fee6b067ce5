// Package queue is `troupe queue`: it creates, lists, describes, purges and deletes queues, each of which is a share group with its topics.
package queue
