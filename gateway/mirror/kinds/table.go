package kinds

// All are the kinds, in the order of the manual.
var All = []*Kind{Records, Topics, DeletedTopics, LogStarts, TopicConfigs, Indexes, Delays, Schemas, Offsets, DeletedOffsets, GroupConfigs,
	Queues, Jobs, ACLs, Quotas, Users, Tokens, Producers, Members, BrokerConfigs, Placement, Cluster}

var yes, lags, shared = Cell{Extent: Whole}, Cell{Extent: Lagging}, Cell{Extent: Common}

func with(note string) Cell   { return Cell{Whole, note} }
func partly(note string) Cell { return Cell{Partly, note} }
func no(note string) Cell     { return Cell{None, note} }

// local is the row of a kind that no copy of topics takes out of its cluster.
func local(note string, back, fork, restore Cell) row {
	c := no(note)
	return row{Link: c, Switchover: c, Failover: c, Failback: c, Import: c, WayBack: back, Backup: c, Fork: fork, Restore: restore}
}

var (
	ownLife      = no("a copy outlives its original")
	noGroups     = no("groups begin anew in a topic with another name")
	ofCluster    = no("they belong to the cluster, and a backup holds one topic")
	withRegistry = with("with the topic `_schemas`; otherwise missing ids are named, and conflicting ones need `--accept-loss`")
	withGroups   = with("with `restore --groups`")
	keepsCopy    = no("the copy stays and fails, which blocks a switchover: delete it, or fail it over")
	twice        = no("the copy would deliver the original's records again; set the delay configs to have it deliver")
	onlyStarts   = no("jobs that were finished after the start offset are delivered again, and delivery counts begin anew")
	mayBeInUse   = no("the copied ones stay, since the group may have moved here")
	setThere     = no("set those that the application needs in the source")
	noPrefix     = with("unless the link has a prefix")
	keepRevoked  = with("what the former source has revoked or changed since it was last copied stays so there, and is named")
)

// The kinds that belong to a topic.
var (
	Records = &Kind{"records", row{
		Link:       with("committed ones, at their offsets; those that the source deletes before they are copied are reported"),
		Switchover: yes, Failover: lags, Failback: with("those that were never copied move to a fork"),
		Import: yes, Backup: yes, Fork: yes,
		Restore: with("unless the topic has `restore.points.exclude`"),
		WayBack: partly("those committed since the move, at other offsets; unread older ones that the source has deleted need `--force`")}}
	Topics = &Kind{"topics and partitions", row{
		Link: with("the fork of a failback only if `--topic` names it"), Switchover: yes, Failover: lags,
		Failback: with("topics that were never copied stay in the former source, and are named"),
		Import:   yes, Backup: yes, Fork: yes, Restore: yes,
		WayBack: no("topics that were created since the move stay here; add new partitions in the source first")}}
	DeletedTopics = &Kind{"deletions of topics", row{
		Link: keepsCopy, Switchover: keepsCopy, Failover: ownLife,
		Failback: no("a topic that only one cluster has deleted is named"), Import: ownLife, Backup: ownLife, Fork: ownLife,
		Restore: yes,
		WayBack: no("a topic that one cluster has deleted needs `--force`, and stays as it is in the other")}}
	LogStarts = &Kind{"log start offsets", row{
		Link: yes, Switchover: yes, Failover: lags, Failback: yes, Import: yes, Backup: yes, Fork: yes, Restore: yes,
		WayBack: no("the copy gets those of the source, which keeps records that were deleted here")}}
	TopicConfigs = &Kind{"topic configs", row{
		Link: with("also those that are defaults in the source; a reverse link keeps a higher `min.insync.replicas` that the other " +
			"cluster has not set or can't have; tiered storage needs an object store here, and is never turned off"),
		Switchover: yes, Failover: lags, Failback: with("those that change in the former source are named"),
		Import: partly("as they were when the topic was created; later changes are named"),
		Backup: with("also those that were defaults, unless they concern durability or the cluster rejects them"),
		Fork:   yes, Restore: with("also the defaults"), WayBack: setThere}}
	Indexes = &Kind{"message ids and key indexes", row{
		Link: with("leaders read them from the records"), Switchover: yes, Failover: lags, Failback: yes,
		Import: yes, Backup: yes, Fork: yes,
		Restore: partly("tiered topics forget message ids"),
		WayBack: partly("only Troupe reads them from the records; its key index must be off meanwhile, since it rejects transactions")}}
	Delays = &Kind{"delayed delivery", row{
		Link:       with("unless the link has a prefix, or leaves out one of the two topics or the scheduler's group"),
		Switchover: yes, Failover: lags, Failback: yes,
		Import: no("the source keeps delivering, so pending records need `--accept-loss`; set the delay configs here when the " +
			"producers have moved"),
		Backup: twice, Fork: twice,
		Restore: with("once you set `delayed.delivery.enable=true`"),
		WayBack: partly("pending records need `--force`, unless the source has the same staging topic and that goes back, too")}}
	Schemas = &Kind{"schemas", row{
		Link: withRegistry, Switchover: yes, Failover: Cell{Lagging, "new ids skip those that may not have been copied"},
		Failback: with("those that were never copied become soft-deleted versions"), Import: withRegistry,
		Backup: with("those that its records name; an id that stands for another schema fails the restore"), Fork: shared,
		Restore: with("new ids skip those that may have been given after the point"),
		WayBack: no("records with ids that the source lacks need `--force`; move the topic `_schemas` back first, if that has moved")}}
)

// The kinds that belong to a group.
var (
	Offsets = &Kind{"group offsets", row{
		Link: with("with their metadata, unless the group has members here"), Switchover: yes,
		Failover: Cell{Lagging, "a group that has read further here is set back"}, Failback: yes,
		Import: yes, Backup: withGroups, Fork: noGroups, Restore: yes,
		WayBack: with("translated, also for the groups that stay; a group that is new since the move needs `--group`")}}
	DeletedOffsets = &Kind{"deletions of groups and offsets", row{
		Link: mayBeInUse, Switchover: with("of offsets that the link has copied, unless the group has advanced here"),
		Failover: mayBeInUse, Failback: mayBeInUse, Import: mayBeInUse, Backup: ownLife, Fork: ownLife, Restore: yes,
		WayBack: no("the source keeps its old ones; delete them there")}}
	GroupConfigs = &Kind{"group configs", row{
		Link:       with("of groups that read the link's topics, or none yet; a link with a prefix changes none that was set here"),
		Switchover: yes, Failover: lags, Failback: keepRevoked, Import: yes,
		Backup: with("those of groups that have read the topic, with `restore --groups`"), Fork: shared, Restore: yes, WayBack: setThere}}
	Queues = &Kind{"start offsets of share groups", row{
		Link: with("also in added partitions that no worker has fetched"), Switchover: yes, Failover: lags, Failback: yes,
		Import: yes, Backup: withGroups, Fork: noGroups, Restore: yes, WayBack: yes}}
	Jobs = &Kind{"finished jobs and delivery counts", row{
		Link: with("if both clusters run Troupe"), Switchover: yes, Failover: lags, Failback: yes,
		Import: onlyStarts, Backup: onlyStarts, Fork: noGroups, Restore: yes, WayBack: onlyStarts}}
	Members = &Kind{"group members", local("clients join again", no("they must have stopped"), shared, no("clients join again"))}
)

// The kinds that belong to the cluster.
var (
	ACLs = &Kind{"ACLs", row{
		Link: noPrefix, Switchover: yes, Failover: lags, Failback: keepRevoked, Import: yes, Backup: ofCluster,
		Fork: no("those that match the fork's name apply"), Restore: yes, WayBack: setThere}}
	Quotas = &Kind{"quotas", row{
		Link: noPrefix, Switchover: yes, Failover: lags, Failback: keepRevoked, Import: yes, Backup: ofCluster, Fork: shared,
		Restore: yes, WayBack: setThere}}
	Users = &Kind{"users", row{
		Link: with("from Troupe over TLS, unless the link has a prefix"), Switchover: yes, Failover: lags, Failback: keepRevoked,
		Import: no("Kafka's protocol does not reveal passwords; `troupe user import` reads them from its metadata log"),
		Backup: ofCluster, Fork: shared,
		Restore: yes,
		WayBack: no("create them in the source; changed passwords can't be compared")}}
	Tokens = &Kind{"delegation tokens",
		local("each cluster signs its own; issue new ones here", no("issue new ones in the source"), shared, no("issue new ones"))}
	Producers = &Kind{"producer ids and transactional ids",
		local("producers get new ids here, so a record that is sent again may be stored twice",
			no("producers get new ids in the source, so a record that is sent again may be stored twice"), shared,
			no("restart the producers"))}
	BrokerConfigs = &Kind{"broker configs", local("each cluster has its own; set those that you need here", setThere, shared,
		partly("those that were set for all nodes at run time, except for secrets; static ones that differ are logged"))}
	Placement = &Kind{"replicas, leader racks and throttles", local("they name nodes and racks of one cluster",
		no("they name nodes and racks of one cluster"), yes,
		no("partitions are placed anew, with their replication factor"))}
	Cluster = &Kind{"nodes, links and the marks of copies",
		local("they describe one cluster", no("the topics become copies of the source again"),
			no("the fork of a read-only copy takes producers"),
			partly("links are paused and lack their secrets, and their copies stay read-only"))}
)
