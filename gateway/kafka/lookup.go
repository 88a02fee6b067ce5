package kafka

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// findTag returns the value of a tagged field that Kafka does not define.
func findTag(tags *kmsg.Tags, key uint32) (value []byte, found bool) {
	if tags.Len() > 0 {
		tags.Each(func(k uint32, v []byte) {
			if k == key {
				value, found = v, true
			}
		})
	}
	return value, found
}

// lookUpKey serves a ListOffsets request that carries a lookup by key (model.LookupTag), and reports whether it is one. The broker
// authorizes it.
func (s *Server) lookUpKey(c *conn.Call, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) bool {
	text, tagged := findTag(&req.UnknownTags, model.LookupTag)
	if !tagged || len(req.Topics) > 0 {
		return false
	}
	reply := func(result model.KeyResult, err error) {
		result.Error = model.ErrorOf(err)
		c.Failed(msg.Code(err))
		text, _ := json.Marshal(result) // it has nothing that could fail
		resp.UnknownTags.Set(model.LookupTag, text)
		c.Reply(resp)
	}
	var q model.KeyQuery
	if len(text) == 0 {
		reply(model.KeyResult{}, nil)
	} else if err := json.Unmarshal(text, &q); err != nil {
		reply(model.KeyResult{}, msg.Errorf(kerr.InvalidRequest, "invalid lookup: %.300v", err))
	} else {
		s.Broker.Lookup(c.Client(), q, reply)
	}
	return true
}
