package sdk

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// Each round has one poison record, and half of its orders are of one customer.
const ordersPerRound = 200

func TestManualsServiceSurvivesKills(t *testing.T) {
	long.Test(t)
	t.Parallel()
	binary := buildService(t)
	for name, url := range map[string]func(*cluster.Cluster) string{
		"nats":  (*cluster.Cluster).NATS,
		"kafka": func(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // it waits for the session timeout of the killed instance
			c := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"),
				cluster.Set("group.initial.rebalance.delay.ms", "0"))
			killUnderService(&world{T: t, dial: dialer(url(c))}, c, binary, url(c))
		})
	}
}

// buildService compiles the manual's service, which takes its cluster's URL from its first argument instead.
func buildService(t *testing.T) (binary string) {
	printed := manual.Read(t, "docs/build/go-sdk.md").Section(t, "a-whole-service", "go")[0].Text
	return program.FromSource(t, map[string]string{
		"main.go": strings.Replace(printed, `"kafka://localhost:9092"`, "url", 1),
		"url.go":  "package main\n\nimport \"os\"\n\nvar url = os.Args[1]\n",
	})
}

// killUnderService runs instances of the manual's service as processes. Each fault strikes just after a round of orders.
func killUnderService(w *world, nodes *cluster.Cluster, binary, url string) {
	c := w.connect(client.WithSafeDefaults(), client.WithTimeout(patience))
	for _, topic := range []string{"orders", "invoices", "orders.dlq"} {
		w.create(c, topic, client.TopicConfig{Partitions: 3, Replicas: 3})
	}
	start := func() *exec.Cmd {
		instance := exec.CommandContext(w.Context(), binary, url)
		instance.Stderr = os.Stderr
		w.must(instance.Start())
		w.Cleanup(func() { _ = instance.Wait() })
		return instance
	}
	stop := func(instance *exec.Cmd) {
		w.must(instance.Process.Signal(syscall.SIGTERM))
		w.must(instance.Wait())
	}
	a, b := start(), start()
	faults := []func(){
		func() {
			poll.Until(w, "both instances have joined", func() bool {
				time.Sleep(100 * time.Millisecond)
				info, _ := c.Admin().Group(w.ctx(), "billing")
				return len(info.Members) == 2
			})
		},
		func() { w.must(a.Process.Kill()); a = start() },
		func() { nodes.Node(1).Kill() },
		func() { nodes.Node(1).Start(); nodes.Node(2).Kill() },
		func() { stop(b) },
	}
	var poison []string
	for round, fault := range faults {
		var orders []string
		for id := round * ordersPerRound; id < (round+1)*ordersPerRound; id++ {
			orders = append(orders, fmt.Sprintf(`customer %d={"ID":%d}`, id%2*(id%50), id))
		}
		poison = append(poison, fmt.Sprint("poison ", round))
		w.publish(c, "orders", slices.Insert(orders, ordersPerRound/2, "customer 0="+poison[round])...)
		fault()
		poll.Until(w, fmt.Sprint("the orders are committed in round ", round), func() bool {
			time.Sleep(200 * time.Millisecond)
			info, _ := c.Admin().Group(w.ctx(), "billing")
			sum := 0
			for _, offset := range info.Committed {
				sum += int(offset)
			}
			return sum == (round+1)*(ordersPerRound+1)
		})
	}
	stop(a)
	same(w.T, "the dead letters", slices.Compact(w.committedValues(c, "orders.dlq")), poison)
	w.checkInvoices(c, len(faults)*ordersPerRound)
}

// checkInvoices checks that each order has an invoice, and that the first invoices of a customer's orders are in order.
func (w *world) checkInvoices(c client.Client, orders int) {
	billed, last, all := map[int]bool{}, map[string]int{}, 0
	for m, err := range c.Consumer("invoices", client.UntilEnd()).Messages(w.ctx()) {
		w.must(err)
		var invoice struct{ Order int }
		w.must(json.Unmarshal(m.Value, &invoice))
		all++
		if billed[invoice.Order] {
			continue
		}
		if previous := last[string(m.Key)]; invoice.Order < previous {
			w.Errorf("%s: got order %d after %d, want it before", m.Key, invoice.Order, previous)
		}
		billed[invoice.Order], last[string(m.Key)] = true, invoice.Order
	}
	same(w.T, "the number of billed orders", len(billed), orders)
	w.Logf("%d orders, %d repeated invoices", orders, all-len(billed))
}
