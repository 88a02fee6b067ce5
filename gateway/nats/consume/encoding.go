package consume

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/validate"
)

// defaultEncoding caches configs.NATSHeaderEncoding, which group members need for each record.
type defaultEncoding struct {
	image *metadata.Image
	ascii bool
}

// wantsASCII reports whether a consumer that has asked for an encoding, or for none, gets only ASCII in headers.
func (c *Consumers) wantsASCII(asked model.HeaderEncoding) bool {
	if asked != "" {
		return asked == model.HeadersASCII
	}
	image, known := c.o.Image(), c.encoding.Load()
	if known == nil || known.image != image {
		value := validate.NewConfigs(c.o.Node, c.o.Static).Broker(image, configs.NATSHeaderEncoding)
		known = &defaultEncoding{image, model.HeaderEncoding(value) == model.HeadersASCII}
		c.encoding.Store(known)
	}
	return known.ascii
}
