package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func newAPIVersionsRequest(version int16) *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = version, "test-client", "1.0"
	return req
}

func TestAPIVersionsListsRegisteredAPIs(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer()
	c := dial(t, addr)
	for version := int16(0); version <= 4; version++ {
		resp := roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(version))
		if resp.ErrorCode != 0 || len(resp.ApiKeys) != len(registeredAPIs()) {
			t.Fatalf("v%d: error %d, %d APIs; want 0, %d", version, resp.ErrorCode, len(resp.ApiKeys), len(registeredAPIs()))
		}
		for _, k := range resp.ApiKeys {
			if a := apis[k.ApiKey]; a == nil || k.MaxVersion > a.max {
				t.Errorf("v%d: API %d is listed with version %d, which is not answered", version, k.ApiKey, k.MaxVersion)
			}
		}
		if version < 3 {
			continue
		}
		if f := resp.FinalizedFeatures; len(f) != 4 || f[0].Name != "group.version" || f[0].MaxVersionLevel != 1 ||
			resp.FinalizedFeaturesEpoch < 0 {
			t.Errorf("v%d: got features %+v of epoch %d, want group.version at level 1, three others and an epoch", version, f,
				resp.FinalizedFeaturesEpoch)
		}
	}
}

func TestUnsupportedAPIVersionsRequestGetsVersion0Reply(t *testing.T) {
	_, addr := startServer(t)
	c := dial(t, addr)
	id := c.send(newAPIVersionsRequest(6))
	got, body := c.receive()
	resp := kmsg.NewPtrApiVersionsResponse()
	if err := resp.ReadFrom(body); err != nil || got != id {
		t.Fatalf("reply %d to %d: %v", got, id, err)
	}
	if resp.ErrorCode != 35 || len(resp.ApiKeys) != 1 || resp.ApiKeys[0].ApiKey != 18 || resp.ApiKeys[0].MinVersion != 0 ||
		resp.ApiKeys[0].MaxVersion != 5 {
		t.Fatalf("got %+v; want error 35 and the one entry {18 0 5}", resp)
	}
	if resp := roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(4)); resp.ErrorCode != 0 {
		t.Fatalf("the next request on the connection failed with error %d", resp.ErrorCode)
	}
}

func TestAPIVersionsValidatesClientSoftwareName(t *testing.T) {
	_, addr := startServer(t)
	c := dial(t, addr)
	for name, want := range map[string]int16{
		"apache-kafka-java": 0, "a": 0, "librdkafka.2": 0, "": 42, "-a": 42, "a.": 42, "a b": 42, "é": 42, ".": 42,
	} {
		req := newAPIVersionsRequest(3)
		req.ClientSoftwareName = name
		if resp := roundTrip[*kmsg.ApiVersionsResponse](c, req); resp.ErrorCode != want {
			t.Errorf("%q: error %d, want %d", name, resp.ErrorCode, want)
		}
	}
}

func TestUnsupportedAPIsCloseTheConnection(t *testing.T) {
	_, addr := startServer(t)
	for name, req := range map[string]kmsg.Request{
		"an API between brokers": &kmsg.LeaderAndISRRequest{Version: 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, addr)
			c.send(req)
			c.expectClosed()
		})
	}
}
