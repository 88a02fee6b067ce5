package dropin

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/input"
)

const (
	votersKey    = "controller.quorum.voters"
	zooKeeperKey = "zookeeper.connect"
	offsetsKey   = "offsets.topic.replication.factor"
	// brokerPeerPort, plus the last three digits of its id, is the peer port of a node without a controller listener.
	brokerPeerPort = 17000
)

// voterForm matches [ID@]HOST:PORT[:DIRECTORY].
var voterForm = lazyregexp.New(`^(?:(\d+)@)?(?:\w+://)?((?:\[[^]]+]|[^:@]+):\d+)(?::[\w-]+)?$`)

func (t *translation) takeIdentity() error {
	key := "node.id"
	if t.properties[key] == "" {
		key = "broker.id"
	}
	text := cmp.Or(t.Env["TROUPE_NODE_ID"], t.take("node.id"), t.take("broker.id"), "1")
	if text == "-1" { // ZooKeeper would generate one
		text = "1"
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return fmt.Errorf("invalid %s: got %q, want a number from 0", t.name(key), text)
	}
	t.id, t.roles = int32(id), input.Split(t.take("process.roles"), ",")
	t.set("node-id", text)
	if rack := t.take("broker.rack"); rack != "" {
		t.set("rack", rack)
	}
	if slices.ContainsFunc(t.roles, func(r string) bool { return r != "broker" && r != "controller" }) {
		return fmt.Errorf("invalid %s: got %q, want broker, controller or both", t.name("process.roles"), t.roles)
	}
	return nil
}

func (t *translation) hasOnlyRole(role string) bool { return slices.Equal(t.roles, []string{role}) }

// takeQuorum makes the controllers the seeds, and the controller listener the peer listener.
func (t *translation) takeQuorum() error {
	seeds, own, err := t.takeVoters()
	if err != nil {
		return err
	}
	if t.hasOnlyRole("controller") {
		return t.planController()
	}
	t.set("peer", "off")
	t.set("nats-routes", "off")
	requested := t.Env["TROUPE_SEEDS"] != "" || cmp.Or(t.Env["TROUPE_PEER"], "off") != "off"
	if seeds == nil && t.Env["TROUPE_SEEDS"] == "" {
		if err := t.checkAlone(); err != nil || !requested {
			return err
		}
	}
	alone := len(seeds) == 1 && own != ""
	if err := t.securePeers(); err != nil {
		if !alone || requested {
			return err
		}
		t.warn("no other node can join this one: %v", err)
		return nil
	}
	port := cmp.Or(portOf(own), strconv.Itoa(brokerPeerPort+int(t.id)%1000))
	bind := cmp.Or(t.controller.bind, net.JoinHostPort(hostOf(t.replication.bind), port))
	own = cmp.Or(own, t.controller.advertised, net.JoinHostPort(hostOf(t.replication.advertised), port))
	t.set("peer", bind)
	if t.Env["TROUPE_PEER"] == "" {
		t.set("peer-advertise", own)
	}
	if !alone {
		t.set("seeds", seeds...)
	}
	if cmp.Or(t.Env["TROUPE_NATS"], "off") != "off" { // NATS clients reach other nodes' partitions over the routes
		t.set("nats-routes", net.JoinHostPort(hostOf(bind), "6222"))
		t.set("nats-routes-advertise", net.JoinHostPort(hostOf(own), "0"))
	}
	if t.hasOnlyRole("broker") && !requested {
		t.Broker = &Broker{id: t.id, peer: own, dir: t.Settings["data"][0], controller: slices.Min(seeds)}
	}
	return nil
}

// takeVoters returns the controllers' addresses, and this node's if it is known to be one of them.
func (t *translation) takeVoters() (all []string, own string, _ error) {
	for _, key := range []string{votersKey, "initial.controllers", "controller.quorum.bootstrap.servers"} {
		for _, text := range input.Split(t.take(key), ",") {
			voter := voterForm.FindStringSubmatch(text)
			if voter == nil {
				return nil, "", fmt.Errorf("invalid %s: got %q, want ID@HOST:PORT or HOST:PORT", t.name(key), text)
			}
			all = append(all, voter[2])
			if voter[1] == strconv.Itoa(int(t.id)) || voter[1] == "" && t.isOwnController(voter[2]) {
				own = voter[2]
			}
		}
		if all != nil && key == votersKey && t.roles != nil && (own == "") != t.hasOnlyRole("broker") {
			return nil, "", fmt.Errorf("%s must have node %d exactly if %s has controller: correct one of them, or the node's id",
				t.name(key), t.id, t.name("process.roles"))
		}
		if all != nil {
			break
		}
	}
	return all, own, nil
}

func (t *translation) isOwnController(address string) bool {
	machine, _ := os.Hostname() // without it the node finds itself among its seeds
	names := []string{"localhost", "127.0.0.1", machine, hostOf(t.controller.advertised), hostOf(t.replication.advertised)}
	return portOf(address) == portOf(t.controller.bind) && slices.Contains(names, hostOf(address))
}

// checkAlone returns an error if a node without a quorum looks like one of several, each of which would form a cluster of its own.
func (t *translation) checkAlone() error {
	remedy := fmt.Sprintf("For a cluster, list all brokers with a free port in %s, such as 1@kafka1:9099,2@kafka2:9099,3@kafka3:9099",
		t.name(votersKey))
	if t.hasOnlyRole("broker") {
		return fmt.Errorf("%s=broker needs the controllers: set %s", t.name("process.roles"), t.name(votersKey))
	}
	cause, zooKeeper := "there is no controller quorum", t.take(zooKeeperKey) != ""
	if zooKeeper {
		cause = "Troupe does not use ZooKeeper"
		// Bitnami's default is 1. Its variable also occurs in files for other images, so it changes no other default.
		if !t.bitnami && t.Env["ALLOW_PLAINTEXT_LISTENER"] == "" && !t.hasTopicsForOneBroker() {
			t.setDefault(offsetsKey, "3")
		}
	}
	for _, key := range []string{offsetsKey, "default.replication.factor"} {
		if n := cmp.Or(t.properties[key], "1"); n != "1" {
			return fmt.Errorf("%s is %s, which needs several brokers, but %s, so each would form a cluster of its own. %s. For a single "+
				"broker, set %s=1", key, n, cause, remedy, t.name(key))
		}
	}
	if zooKeeper && (t.id%100 == 2 || t.id%100 == 3) { // many small clusters have one replica of their offsets
		return fmt.Errorf("broker %d looks like one of several, but %s, so each would form a cluster of its own. %s. For a single broker, "+
			"remove %s", t.id, cause, remedy, t.name(zooKeeperKey))
	}
	if zooKeeper {
		t.warn("%s: this node is a cluster of its own, without the topics, users and ACLs that are stored there. %s", cause, remedy)
	}
	return nil
}

func (t *translation) planController() error {
	if t.controller.bind == "" {
		return fmt.Errorf("the controller listener %s is missing: add it to %s", t.controller.name, t.name("listeners"))
	}
	if t.controller.secured() && t.Env["TROUPE_PEER_TLS"] != "off" {
		return fmt.Errorf("a dedicated controller can't use %s here: remove it, set %s=broker,controller on the brokers, and list them "+
			"in %s", t.controller.protocol, t.name("process.roles"), t.name(votersKey))
	}
	t.Controller = &Controller{ID: t.id, Address: t.controller.bind, dir: t.Settings["data"][0]}
	t.warn("this controller only introduces the brokers to each other; they keep the metadata themselves")
	return nil
}
