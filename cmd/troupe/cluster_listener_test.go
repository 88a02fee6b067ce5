package main

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/test/tcpproxy"
)

// runWithDefaults runs a command line as if --bootstrap and --operator had other defaults.
func runWithDefaults(t *testing.T, bootstrap, operator, line string) string {
	t.Helper()
	var out bytes.Buffer
	root := rootCommand(cli.Shell{In: strings.NewReader(""), Out: &out, Err: &out,
		Lookup: func(string) (string, bool) { return "", false }})
	c, _, err := root.Find(strings.Fields(line))
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"bootstrap": bootstrap, "operator": operator} {
		f := c.Flags().Lookup(name)
		if f.DefValue = value; f.Value.(*flagcheck.WatchedValue).Value.Set(value) != nil {
			t.Fatalf("--%s does not take %s", name, value)
		}
	}
	root.SetArgs(strings.Fields(line))
	if err := root.ExecuteContext(t.Context()); err != nil {
		fmt.Fprintln(&out, "failed:", err)
	}
	return out.String()
}

func TestHTTPRequestsGoOnlyToTheClusterOfBootstrap(t *testing.T) {
	t.Parallel()
	l := localPorts{freePort(t)}
	kafka, listener, _ := nodetest.Serve(t, func(o *node.Options) { o.Kafka[0].Bind, o.HTTP = l.address(1, 0), l.address(1, cli.HTTPPort) })
	otherKafka, otherListener, _ := nodetest.Serve(t)
	for _, bootstrap := range []string{kafka, otherKafka} {
		runShell(t, nil, "", "topic", "create", "orders", "-b", bootstrap)
		runShell(t, nil, "x\n", "produce", "orders", "-b", bootstrap) // then it has a leader
	}
	// A node of another machine does not send the header.
	proxy := tcpproxy.HTTP(otherListener)
	proxy.ModifyResponse = func(a *http.Response) error {
		a.Header.Del(httpapi.ClusterHeader)
		return nil
	}
	distant := httptest.NewServer(proxy)
	defer distant.Close()
	dead := net.JoinHostPort("127.0.0.1", strconv.Itoa(freePort(t)))
	for _, c := range []struct{ operator, line, want string }{
		{otherListener, "topic fork orders derived -b " + kafka, "derived"},
		{distant.URL, "topic fork orders distant -b " + kafka, "distant"},
		{distant.URL, "cluster undrain 1 -b " + otherKafka, "in service"},
		{otherListener, "cluster undrain 1 -b " + otherKafka, "in service"},
		{otherListener, "cluster recover --unsafe -b " + kafka, "belongs to another cluster"},
		{otherListener, "cluster drain 1 -b " + dead, "give --operator"},
		{dead, "cluster drain 1 -b " + kafka + " --operator " + otherListener, "of the same cluster"},
		{dead, "cluster undrain 1 -b " + dead + " --operator " + listener, "in service"},
		{dead, "cluster undrain 1 --operator " + listener, "in service"},
		{dead, "cluster status --operator " + listener, "of the same cluster"},
	} {
		if got := runWithDefaults(t, otherKafka, c.operator, c.line); !strings.Contains(got, c.want) {
			t.Errorf("troupe %s: got %q, want %q in it", c.line, got, c.want)
		}
	}
	for bootstrap, want := range map[string]bool{kafka: true, otherKafka: false} {
		got := runShell(t, nil, "", "topic", "list", "-b", bootstrap)
		if strings.Contains(got, "\nderived ") != want || strings.Contains(got, "\ndistant ") != want {
			t.Errorf("got %s at %s, want the forks there: %t", got, bootstrap, want)
		}
	}
}
