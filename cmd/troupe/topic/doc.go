// Package topic is `troupe topic`: it creates, lists, describes, alters, forks, backs up, restores and deletes topics.
package topic
