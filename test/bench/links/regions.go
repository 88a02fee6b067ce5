package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// world has all processes.
type world struct {
	dir, binary string
	regions     []*region
}

// region is a cluster of one node. Clients near it use Kafka and HTTP, and those in other regions farKafka.
type region struct {
	trio.Cluster
	trio.Distance
	farKafka string
	client   *kgo.Client
	admin    *kadm.Client
}

func (w *world) end() {
	for _, r := range w.regions {
		r.client.Close()
		r.Kill()
	}
}

// nodeCommand returns the command of a node that also listens at hidden, and advertises farKafka there.
type nodeCommand func(ctx context.Context, r *region, dir, hidden string) (*exec.Cmd, error)

func (w *world) start(ctx context.Context, command nodeCommand) (*region, error) {
	at, err := trio.FreeAddresses(4)
	if err != nil {
		return nil, err
	}
	r := &region{Cluster: trio.Cluster{Name: "node", Kafka: at[:1], HTTP: at[1:2]}, Distance: trio.Distance{RTT: roundTrip},
		farKafka: at[2]}
	if r.client, err = r.connect(kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return nil, err
	}
	w.regions, r.admin = append(w.regions, r), kadm.NewClient(r.client)
	dir, err := os.MkdirTemp(w.dir, "region")
	if err == nil {
		err = r.Forward(r.farKafka, at[3])
	}
	if err != nil {
		return nil, err
	}
	cmd, err := command(ctx, r, dir, at[3])
	if err == nil {
		err = r.Start(dir, cmd)
	}
	if err != nil {
		return nil, err
	}
	return r, r.AwaitNodes(ctx)
}

// connect returns a client near the region.
func (r *region) connect(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(opts, kgo.SeedBrokers(r.Kafka...))...)
}

func (w *world) troupeNode(_ context.Context, r *region, dir, hidden string) (*exec.Cmd, error) {
	return exec.Command(w.binary, "serve", "--data", dir+"/data", "--kafka", r.Kafka[0], "--kafka", "FAR="+hidden, "--kafka-advertise",
		"FAR="+r.farKafka, "--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT", "--http", r.HTTP[0],
		"--peer", "off", "--nats-routes", "off", "--nats", "off"), nil
}

// kafkaNode has its controller at the region's address for HTTP.
func kafkaNode(ctx context.Context, r *region, dir, hidden string) (*exec.Cmd, error) {
	jars, err := kafka.ReleaseJars(ctx, trio.KafkaVersion)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(r.Kafka[0])
	_, controller, _ := net.SplitHostPort(r.HTTP[0])
	all, err := kafka.Cluster(ctx, jars, kafka.Node{Port: port, ControllerPort: controller, Dir: dir, Properties: fmt.Sprintf(`
listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s,FAR://%[3]s
advertised.listeners=PLAINTEXT://%[1]s,FAR://%[4]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT
socket.send.buffer.bytes=-1
socket.receive.buffer.bytes=-1
`, r.Kafka[0], r.HTTP[0], hidden, r.farKafka)})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// offsets returns the sum of a topic's end offsets, or 0.
func (r *region) offsets(ctx context.Context, topic string) (sum int64) {
	ends, _ := r.admin.ListEndOffsets(ctx, topic) // the caller waits for more
	ends.Each(func(o kadm.ListedOffset) { sum += max(o.Offset, 0) })
	return sum
}
