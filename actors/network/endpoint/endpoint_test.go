//troupe:norace

package endpoint

import (
	"net"
	"os"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
)

func TestAdvertisedAddresses(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	if _, err := net.LookupHost(machine); err != nil {
		t.Skip(err)
	}
	for _, c := range []struct {
		name, given, bound string
		want               msg.Endpoint
	}{
		{"one address is advertised unchanged", "", "10.1.2.3:9092", msg.Endpoint{Host: "10.1.2.3", Port: 9092}},
		{"so is loopback, which localhost may not be", "", "127.0.0.1:9092", msg.Endpoint{Host: "127.0.0.1", Port: 9092}},
		{"and IPv6's, without brackets", "", "[::1]:9092", msg.Endpoint{Host: "::1", Port: 9092}},
		{"all addresses are advertised as the machine's name", "", "[::]:9092", msg.Endpoint{Host: machine, Port: 9092}},
		{"what is given counts", "kafka.example:19092", "127.0.0.1:9092", msg.Endpoint{Host: "kafka.example", Port: 19092}},
		{"port 0 is the bound port", "kafka.example:0", "127.0.0.1:9092", msg.Endpoint{Host: "kafka.example", Port: 9092}},
		{"nobody can dial 0.0.0.0", "0.0.0.0:19092", "[::]:9092", msg.Endpoint{Host: machine, Port: 19092}},
		{"nor ::", "[::]:19092", "10.1.2.3:9092", msg.Endpoint{Host: "10.1.2.3", Port: 19092}},
		{"nor no host", ":19092", "10.1.2.3:9092", msg.Endpoint{Host: "10.1.2.3", Port: 19092}},
	} {
		if got, err := Advertised(t.Context(), c.given, c.bound, zerolog.Nop()); err != nil || got != c.want {
			t.Errorf("%s: %+v, %v; want %+v", c.name, got, err, c.want)
		}
	}
}

func TestUnresolvableMachineIsAdvertisedByRoutableAddress(t *testing.T) {
	network := func(cidr string) net.Addr {
		ip, n, err := net.ParseCIDR(cidr)
		if err != nil {
			t.Fatal(err)
		}
		return &net.IPNet{IP: ip, Mask: n.Mask}
	}
	for want, all := range map[string][]net.Addr{
		"10.0.0.5": {network("127.0.0.1/8"), network("::1/128"), network("fe80::1/64"), network("fd00::5/64"), network("10.0.0.5/24"),
			network("172.17.0.1/16")},
		"fd00::5": {network("127.0.0.1/8"), network("fe80::1/64"), network("fd00::5/64")},
		"":        {network("127.0.0.1/8")},
	} {
		if got := routableAddress(all); got != want {
			t.Errorf("of %v it is %q, want %q", all, got, want)
		}
	}
}

func TestMachineNameAndOpenPortAreNotChosen(t *testing.T) {
	for settings, want := range map[[2]string]string{
		{"", "0.0.0.0:9092"}: ":9092", {":9092", "[::]:9092"}: ":9092", {"", "a:9092"}: "a:9092", {":9092", "a:1"}: "a:9092",
		{"a:9092", "0.0.0.0:0"}: "a:9092", {"", "a:0"}: "a:0", {"a:0", "a:9092"}: "a:0",
	} {
		advertised, _ := Parse("a:9092")
		if got := HostPort(Chosen(advertised, settings[0], settings[1])); got != want {
			t.Errorf("advertising %q for %s: got %s, want %s", settings[0], settings[1], got, want)
		}
	}
}
