package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
)

// lookupTimeout is how long the resolver may take to report that it does not know the machine's name.
const lookupTimeout = 2 * time.Second

// Advertised returns the address of a listener for others to dial: the given one, or by default the bound one. Port 0
// is replaced by the bound port. An unspecified address, which nobody can dial, is replaced by the bound one or, if
// that is unspecified too, by the name of the machine.
func Advertised(ctx context.Context, given, bound string, log zerolog.Logger) (msg.Endpoint, error) {
	b, err := Parse(bound)
	if err != nil {
		return b, err
	}
	at := b
	if given != "" {
		if at, err = Parse(given); err != nil {
			return at, err
		}
	}
	if at.Port == 0 {
		at.Port = b.Port
	}
	if isUnspecified(at.Host) {
		at.Host = b.Host
	}
	if isUnspecified(at.Host) {
		at.Host, err = machineName(ctx, log)
	}
	return at, err
}

// Chosen returns what the settings determine of an advertised address. The host is empty if it is the machine's name, and the port is 0 if
// they leave it open. bind is the address that the listener was opened with.
func Chosen(advertised msg.Endpoint, given, bind string) msg.Endpoint {
	named, _ := Parse(cmp.Or(given, bind)) // Advertised has parsed it
	bound, _ := Parse(bind)
	if isUnspecified(named.Host) && isUnspecified(bound.Host) {
		advertised.Host = ""
	}
	advertised.Port = named.Port
	return advertised
}

func isUnspecified(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// machineName returns the name of this machine, or an IP address if the resolver does not know the name.
func machineName(ctx context.Context, log zerolog.Logger) (string, error) {
	name, err := os.Hostname()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, err = net.DefaultResolver.LookupIPAddr(ctx, name) // unlike LookupHost, it returns as soon as ctx ends
	var unknown *net.DNSError
	if !errors.As(err, &unknown) || !unknown.IsNotFound {
		return name, nil // the name is known, or the lookup has failed for another reason
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return "", err
	}
	address := routableAddress(addresses)
	if address == "" {
		return name, nil
	}
	log.Warn().Str("name", name).Str("address", address).Msg("this machine's name does not resolve: advertising its IP address instead")
	return address, nil
}

// routableAddress returns the first address that other machines can dial, preferably IPv4, or "" if there is none.
func routableAddress(addresses []net.Addr) (address string) {
	for _, a := range addresses {
		n, ok := a.(*net.IPNet)
		switch {
		case !ok || !n.IP.IsGlobalUnicast():
		case n.IP.To4() != nil:
			return n.IP.String()
		case address == "":
			address = n.IP.String()
		}
	}
	return address
}

// Parse parses HOST:PORT.
func Parse(address string) (msg.Endpoint, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return msg.Endpoint{}, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return msg.Endpoint{}, fmt.Errorf("%q is not a port: %w", port, err)
	}
	return msg.Endpoint{Host: host, Port: int32(n)}, nil
}

// HostPort returns an endpoint as HOST:PORT.
func HostPort(at msg.Endpoint) string { return net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port))) }
