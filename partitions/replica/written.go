package replica

// MayBuffer reports whether the frames of the current Ready may stay in memory until after Written, instead of going to their file.
//
// Those that are acknowledged before they are durable, as with acks=1 and write.caching, must survive the process. And without a majority
// on other nodes, the file is what saves acknowledged entries if the process is killed and its journal or commit log turns out corrupt.
func (c *Core) MayBuffer() bool {
	return !c.TopicConfig.WriteCaching && len(c.unwritten) == 0 && len(c.members.conf.Voters) >= 3
}
