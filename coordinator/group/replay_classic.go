package group

// replayClassic applies a committed record of a classic group.
func (c *core) replayClassic(id string, value []byte) error {
	g, known := c.groups[id]
	if value == nil {
		if _, is := kindAs[*classic](g); is {
			g.kind = &classic{}
			c.forgetUnused(g)
		}
		return nil
	}
	k, err := readClassic(value)
	if err != nil {
		return err
	}
	if !known {
		g = c.create(id)
	}
	g.kind = k
	return nil
}

func (k *classic) resume(c *core, g *group) {
	for _, m := range k.members.list {
		c.renewSession(g, m)
	}
	switch n := len(k.members.list); {
	case n > c.settings.maxSize:
		c.startRebalance(g, "the group has more members than group.max.size")
	case n > 0 && k.leader == "":
		c.startRebalance(g, "the coordinator changed during a rebalance")
	}
}

func (k *classic) blank() bool { return k.mayExpire() && !k.written }

func (k *classic) writeTombstones(c *core, g *group) {
	if k.written {
		c.write(classicTombstone(g.id))
		k.written = false
	}
}
