package serve

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/settingsfile"
	"github.com/troupe/troupe/gateway/auth"
)

// useKafkaListeners takes the listeners from Kafka's configs for them, which mean the same as the settings kafka and
// kafka-advertise. It is an error if both are given and differ.
func (s *settings) useKafkaListeners() error {
	for _, same := range []struct {
		config, setting string
		values          *[]string
	}{{"listeners", "kafka", &s.kafka}, {"advertised.listeners", "kafka-advertise", &s.advertise}} {
		text, ok := s.kafkaConfig[same.config]
		if !ok {
			continue
		}
		addresses, err := settingsfile.ListenerAddresses(same.config, text)
		if err != nil {
			return cli.Misuse(err)
		}
		if s.origins[same.setting] != fromDefault && !sameListeners(*same.values, addresses) {
			remedy := "remove one of them"
			if s.origins[same.setting] == cli.FromEnvironment(same.setting) {
				remedy += "; to use the config, " + howToUnset(cli.Variable(same.setting))
			}
			return cli.Misusef("%s (from %s) contradicts the config %s=%s: %s", same.setting, s.origins[same.setting],
				same.config, text, remedy)
		}
		*same.values, s.origins[same.setting] = addresses, s.origins["set."+same.config]
		delete(s.kafkaConfig, same.config)
	}
	return nil
}

// yieldPeerPort closes the default peer listener of a single node if its file has a Kafka listener there, as many of Kafka's have.
func (s *settings) yieldPeerPort() {
	if s.origins["peer"] != fromDefault || s.origins["kafka"] != fromFile(s.file) || len(s.seeds) > 0 {
		return
	}
	for _, text := range s.kafka {
		name, address := named(text)
		host, ok := strings.CutSuffix(address, ":9093")
		if ok && slices.Contains([]string{"", "0.0.0.0", "[::]", "localhost", "127.0.0.1"}, host) {
			s.peer = "off"
			s.fileNotes = append(s.fileNotes, "listener "+name+" has the port of --peer: give another --peer before you add nodes")
		}
	}
}

// closeUnusedPeerPorts closes the listeners for other nodes if a node would not start with them, and nothing shows that it needs them.
func (s *settings) closeUnusedPeerPorts(o *node.Options) {
	named := o.Peer != "" && s.origins["peer"] != fromDefault || o.PeerAdvertise != "" || len(o.Seeds) > 0
	if !o.ExposesPeers() || named || datadir.HasOtherMembers(o.Dir, o.ID) {
		return
	}
	s.peer, s.routes, o.Peer, o.Routes = "off", "off", "", ""
	o.Log.Info().Msg("--peer and --nats-routes are off, since other nodes could not authenticate: to add nodes, restart this one with " +
		"--tls, or, on a trusted network, with --peer-tls off")
}

// chooseHTTPTLS applies the default of --http-tls. It comes after checkProtections, since a variable may override a default.
func (s *settings) chooseHTTPTLS(o *node.Options) {
	if o.HTTPTLS != "" {
		return
	}
	o.HTTPTLS = node.HTTPTLSAccept
	if o.TLS != nil && o.SecuresAllKafkaClients() {
		o.HTTPTLS = node.HTTPTLSRequire
	}
	s.httpTLS = string(o.HTTPTLS)
}

func sameListeners(a, b []string) bool {
	full := func(listeners []string) []string {
		var texts []string
		for _, text := range listeners {
			name, address := named(text)
			texts = append(texts, name+"="+address)
		}
		slices.Sort(texts)
		return texts
	}
	return slices.Equal(full(a), full(b))
}

// protocolOf returns the security protocol of a listener if the setting kafka says it, "" otherwise. A listener without a name
// uses TLS once the node has certificates, and one that is named PLAINTEXT does not.
func (s *settings) protocolOf(text string) auth.Protocol {
	if strings.HasPrefix(text, string(auth.Plaintext)+"=") && s.kafkaConfig["listener.security.protocol.map"] == "" {
		return auth.Plaintext
	}
	return ""
}
