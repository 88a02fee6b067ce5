// Package bounds reads and changes the bounds of topic prefixes, and compares them with the topics. They are broker configs
// (actors/configs), so it needs only Kafka's API. The controller enforces them.
package bounds
