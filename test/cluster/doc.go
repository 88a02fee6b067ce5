// Package cluster runs a cluster of real nodes inside a Go test: the product's own code in separate processes, with
// real disks and sockets. A test can kill nodes with SIGKILL, pause, restart and wipe them, cut or degrade the links
// between them, and give them a wrong clock or a disk that is slow, full, corrupted or fails.
//
//	c := cluster.Start(t, cluster.Nodes(3))
//	client, _ := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.AlwaysRetryEOF())
//	c.Node(2).Kill()
//	c.Cut(1, 3)
//	c.Heal()
//	c.Node(2).Start()
//
// Without AlwaysRetryEOF, franz-go fails the first request of a connection if the node dies during it.
//
// The options TLS, Users and SuperUsers make a cluster that encrypts connections, whose clients log in, and that enforces
// ACLs:
//
//	c := cluster.Start(t, cluster.Users(map[string]string{"ann": "secret"}))
//	client.Connect(ctx, "kafka://"+c.Node(1).Kafka, client.WithTLS(c.TLSConfig()), client.WithPassword("ann", "secret"))
//	client.Connect(ctx, "nats://"+c.Node(1).NATS, client.WithTLS(c.TLSConfig()), client.WithPassword("ann", "secret"))
//
// StartPair starts two clusters, to rehearse the loss of one of them with a cluster link (docs/recover/link-runbook.md):
//
//	p := cluster.StartPair(t, cluster.Nodes(1))
//	p.Link()                  // West copies all topics of East
//	p.AwaitCopied("orders")   // with the offsets of their groups
//	p.Cut()                   // what East acknowledges from now on does not reach West
//	p.East.KillAll()
//	p.Failover()              // West takes producers: restart the application with p.West.Bootstrap()
//	p.East.StartAll()
//	p.Heal()
//	forks := p.Failback()     // East follows West, and forks["orders"] has what West never got
//	p.Switchover()            // East takes producers again, and nothing is lost
//
// A node runs in another process of the test's own binary. Importing this package is all that needs (child.go). Between
// any two nodes there is a proxy in the test's process (wires.go), for their links and for the bus. A cut stops what
// flows through it, as a network does that loses packets.
//
// No process outlives its test. The package acts on a node only as an operator, a client, a network or a disk could.
package cluster
