// Package configs defines every topic, broker and group config of Kafka 4.4, and those that only this project has. It
// knows their types, defaults, allowed values and documentation, their effect here, and where a value in force comes
// from.
//
// Every accepted value can be parsed. Names, types, defaults and synonyms are Kafka's. The package stores no values:
// a metadata image has the dynamic ones and Node the static ones. Node collects the layers for all callers.
//
// The value in force comes from the first layer that has one:
//
//	topic retention.ms
//	  1  the topic's own retention.ms                       DynamicTopic          topic alter
//	  2  this node's dynamic log.retention.ms               DynamicBroker         AlterConfigs, broker 1
//	  3  the cluster's dynamic log.retention.ms             DynamicDefaultBroker  AlterConfigs, all brokers
//	  4  the node's static log.retention.ms, .minutes or    StaticBroker          --set, environment, file
//	     .hours, in this order
//	  5  Kafka's default, log.retention.hours=168           Default
//
// If the actual default of a node differs from Kafka's, BrokerDefaults supplies it as a layer before Kafka's default.
//
// The configs are listed in the tables in topic.go, group.go and broker_*.go, one table per subject. To add a config,
// add an entry with its documentation there. If Effect isn't empty, it describes the difference from Kafka. The rules
// for single values are in allowed.go, those between values in check.go. bounds.go has the configs that bound the topics
// of a prefix.
package configs
