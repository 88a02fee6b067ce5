package validate

import (
	"strconv"
	"sync"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Configs resolves the configs that are in force at a node. The parsed configs of topics are cached for the current
// image. It is safe for concurrent use.
type Configs struct {
	node configs.Node

	mu     sync.RWMutex
	image  *metadata.Image
	parsed map[msg.TopicID]*msg.TopicConfig
}

// NewConfigs creates the configs of a node. static holds broker configs from its flags, environment and configuration
// file.
func NewConfigs(node msg.NodeID, static map[string]string) *Configs {
	return &Configs{node: configs.Node{ID: node, Static: static}}
}

// Node returns the node, which has the layers of each config.
func (c *Configs) Node() configs.Node { return c.node }

// Broker returns the value in force of one of the node's configs, or "" for null.
func (c *Configs) Broker(image *metadata.Image, name string) string {
	if v := configs.Resolve(msg.BrokerResource, name, c.node.Broker(image)).Value; v != nil {
		return *v
	}
	return ""
}

// BrokerNumber returns the value in force of one of the node's integer configs, or 0 for null.
func (c *Configs) BrokerNumber(image *metadata.Image, name string) int {
	n, _ := strconv.Atoi(c.Broker(image, name)) // it was validated when it was set
	return n
}

// CreatesTopics reports whether a missing topic is created when a client names it (auto.create.topics.enable).
func (c *Configs) CreatesTopics(image *metadata.Image) bool {
	return c.Broker(image, "auto.create.topics.enable") == "true"
}

// Topic returns the configs of a topic in an image.
func (c *Configs) Topic(image *metadata.Image, t *metadata.Topic) *msg.TopicConfig {
	c.mu.RLock()
	config := c.parsed[t.ID]
	current := c.image == image
	c.mu.RUnlock()
	if current && config != nil {
		return config
	}
	parsed := configs.Topic(c.node.Topic(image, t.Name))
	parsed.Placement = placementOf(image, t, parsed.Delay.Target != "")
	if link, exists := image.Link(msg.LinkOf(image.Overrides(msg.TopicResource, t.Name))); exists {
		parsed.Closed = link.Topics[t.Name].State == msg.TopicClosed && link.Topics[t.Name].ID == t.ID
	}
	if parsed.Delay.Target != "" {
		c.adoptTarget(image, t.Name, &parsed)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.image != image {
		c.image, c.parsed = image, map[msg.TopicID]*msg.TopicConfig{}
	}
	c.parsed[t.ID] = &parsed
	return &parsed
}
