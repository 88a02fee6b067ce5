package registry

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal/record"
)

// direct returns a registry for requests of the user ann.
func direct(o Options) *Registry {
	o.Store = NewStore(&memory{}, zerolog.Nop())
	o.Client = func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.User("ann")} }
	return New(o)
}

func send(ctx context.Context, r *Registry, method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body)))
	return w
}

func wantResponse(t *testing.T, got *httptest.ResponseRecorder, status int, part string) {
	t.Helper()
	if got.Code != status || !strings.Contains(got.Body.String(), part) {
		t.Errorf("got %d %.300s, want %d with %q", got.Code, got.Body, status, part)
	}
}

// held is Avro whose parser waits for the test if a schema has the name Slow.
type held struct {
	schema.Language
	entered, resume chan struct{}
}

func (h held) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	if strings.Contains(text, "Slow") {
		select {
		case h.entered <- struct{}{}:
			<-h.resume
		case <-h.resume:
		}
	}
	return h.Language.Parse(text, all, m)
}

func TestSlowCheckDelaysNoOtherRequest(t *testing.T) {
	avro := languages[schema.Avro]
	defer func() { languages[schema.Avro] = avro }()
	for path, status := range map[string]int{"/subjects/s/versions": 409, "/compatibility/subjects/s/versions": 200} {
		h := held{avro, make(chan struct{}), make(chan struct{})}
		languages[schema.Avro] = h
		r, slow := direct(Options{}), make(chan *httptest.ResponseRecorder)
		go func() { slow <- send(t.Context(), r, "POST", path, avroSchema("Slow")) }()
		<-h.entered
		wantResponse(t, send(t.Context(), r, "POST", "/subjects/s/versions", bodyOf(`"int"`, "")), 200, `{"id":1}`)
		wantResponse(t, send(t.Context(), r, "GET", "/subjects/s/versions", ""), 200, "[1]")
		close(h.resume)
		wantResponse(t, <-slow, status, "compatible") // a registration is also compared with the version that came meanwhile
	}
}

func TestRequestThatHasWaitedIsAuthorizedAgain(t *testing.T) {
	avro := languages[schema.Avro]
	defer func() { languages[schema.Avro] = avro }()
	for _, path := range []string{"/subjects/s/versions", "/compatibility/subjects/s/versions"} {
		h := held{avro, make(chan struct{}), make(chan struct{})}
		languages[schema.Avro] = h
		authority := enforcing(t, rule("ann", msg.AllOperations, "s"))
		r, slow := direct(Options{Authority: authority}), make(chan *httptest.ResponseRecorder)
		go func() { slow <- send(t.Context(), r, "POST", path, avroSchema("Slow")) }()
		<-h.entered
		authority.Apply(imageWith(t, rule("ann", msg.DescribeOperation, "s")))
		close(h.resume)
		wantResponse(t, <-slow, 403, "lacks")
	}
}

// counting is a language that counts the identities that it computes.
type counting struct {
	schema.Language
	calls *atomic.Int64
}

func (c counting) Identity(text string, loose bool, m *schema.Meter) (string, error) {
	c.calls.Add(1)
	return c.Language.Identity(text, loose, m)
}

func TestReadersParseNoSchema(t *testing.T) {
	topic, avro := &memory{}, counting{languages[schema.Avro], new(atomic.Int64)}
	languages[schema.Avro] = avro
	defer func() { languages[schema.Avro] = avro.Language }()
	writer := serve(t, topic)
	writer.want("POST", "/subjects/s/versions", avroSchema("R"), 200, `{"id":1}`)
	writer.want("POST", "/subjects/s/versions", avroSchema("R", "a"), 200, `{"id":2}`)
	serve(t, topic).want("GET", "/subjects/s/versions", "", 200, "[1,2]")
	if got := avro.calls.Load(); got != 2 {
		t.Errorf("got %d identities computed, want one for each registration", got)
	}
}

func TestRequestWaitsForMemoryBeforeItParses(t *testing.T) {
	r, memory := direct(Options{}), budget.New(1<<20)
	own, other := memory.For(auth.User("ann")), memory.For(auth.User("bob"))
	other.Grow(nil, 2<<20) // the overdraft
	done := make(chan *httptest.ResponseRecorder, 1)
	go func() {
		done <- send(budget.NewContext(t.Context(), &own), r, "POST", "/subjects/s/versions",
			bodyOf("message M {}"+strings.Repeat(";", 2000), `,"schemaType":"PROTOBUF"`))
	}()
	for memory.Waiting() == 0 {
		if runtime.Gosched(); len(done) > 0 {
			t.Fatalf("got %s at once, want the request to wait", (<-done).Body)
		}
	}
	wantResponse(t, send(t.Context(), r, "POST", "/subjects/t/versions", bodyOf(`"int"`, "")), 200, `{"id":1}`)
	other.Release()
	wantResponse(t, <-done, 200, `{"id":2}`)
}

func TestSchemaBeyondTheMemoryLimitIsRejectedByName(t *testing.T) {
	body := bodyOf(strings.Repeat(";", 700_000), `,"schemaType":"PROTOBUF"`)
	wantResponse(t, send(t.Context(), direct(Options{}), "POST", "/subjects/s/versions", body), 422, "350 MiB")
}

// discarding is a connection to a client that reads everything.
type discarding struct {
	http.ResponseWriter
	sent, largest int
}

func (d *discarding) Write(b []byte) (int, error) {
	d.sent, d.largest = d.sent+len(b), max(d.largest, len(b))
	return len(b), nil
}

func TestListOfSchemasIsEncodedOneAtATime(t *testing.T) {
	r := direct(Options{})
	for i := range 2 {
		send(t.Context(), r, "POST", fmt.Sprintf("/subjects/s%d/versions", i), bodyOf(`"int"`, ""))
	}
	wantResponse(t, send(t.Context(), r, "GET", "/schemas", ""), 200,
		`[{"subject":"s0","version":1,"id":1,"schema":"\"int\""},{"subject":"s1","version":1,"id":1,"schema":"\"int\""}]`+"\n")
	all, text := make([]*catalog.Version, 100), strings.Repeat("x", 100_000)
	for i := range all {
		all[i] = &catalog.Version{Schema: text}
	}
	w := &discarding{ResponseWriter: httptest.NewRecorder()}
	if reply(w, versionList{all: all}); w.sent < 100*len(text) {
		t.Errorf("got %d bytes, want all schemas", w.sent)
	}
	if w.largest > 2*len(text) {
		t.Errorf("got a write of %d bytes, want one schema at a time", w.largest)
	}
}

// All versions have one id and one reference, which are the indexes that a deletion changes.
func TestDeletingManyVersionsIsLinear(t *testing.T) {
	const versions = 10_000
	c := catalog.New()
	apply := func(records []record.Record) {
		for _, r := range records {
			if err := c.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i := range versions {
		apply(c.Put(&catalog.Version{Subject: "s", Version: i + 1, ID: 1, References: []schema.Reference{{Subject: "used", Version: 1}}}))
	}
	// A search through all versions for each of them would take half a minute.
	if err := new(request).checkUnused(c, c.Versions("s", false), false); err != nil {
		t.Fatal(err)
	}
	apply(c.SoftDeleteSubject("s"))
	if live, all := len(c.Users("used", 1, false)), len(c.Users("used", 1, true)); live != 0 || all != versions {
		t.Errorf("after the soft deletion: got %d live users of %d, want 0 of %d", live, all, versions)
	}
	apply(c.HardDelete(c.Versions("s", true)))
	if subjects, left := c.Count(); subjects+left+c.NameBytes()+len(c.ByID(".", 1))+len(c.Users("used", 1, true)) > 0 {
		t.Errorf("after the permanent deletion: got %d subjects and %d versions, or entries in an index; want none", subjects, left)
	}
}

func TestQuotasDelayAndThenRejectRequests(t *testing.T) {
	user := "ann"
	for key, method := range map[string]string{msg.ProducerByteRate: "POST", msg.ConsumerByteRate: "GET", msg.RequestPercentage: "POST"} {
		now := clock.NewVirtual(time.Unix(1, 0))
		quotas := quota.New(now, nil)
		quotas.Apply(imageWith(t, metadata.QuotaSet{Entity: msg.QuotaEntity{User: &user}, Key: key, Value: 1e-9}))
		r := direct(Options{Quotas: quotas, Clock: now})
		wantResponse(t, send(t.Context(), r, "POST", "/subjects/s/versions", bodyOf(`"int"`, "")), 200, `{"id":1}`)
		again := func() *httptest.ResponseRecorder {
			return send(t.Context(), r, method, "/subjects/s/versions", bodyOf(`"int"`, ""))
		}
		got := again()
		if wantResponse(t, got, 429, key); got.Header().Get("Retry-After") != "3590" {
			t.Errorf("%s: got Retry-After %q, want 3590", key, got.Header().Get("Retry-After"))
		}
		now.Advance(3589 * time.Second)
		done := make(chan *httptest.ResponseRecorder, 1)
		go func() { done <- again() }()
		for len(done) == 0 {
			now.Advance(time.Millisecond)
			runtime.Gosched()
		}
		if wantResponse(t, <-done, 200, "1"); now.Now().Before(time.Unix(3591, 0)) {
			t.Errorf("%s: got a response at %v, want it delayed until Retry-After has passed", key, now.Now())
		}
	}
}

func TestLimitsApplyOnlyToNewSubjectsAndVersions(t *testing.T) {
	limit := 0
	r := direct(Options{Limits: func() (int, int, int) { return limit, limit, 0 }})
	register := func(subject string, fields ...string) *httptest.ResponseRecorder {
		return send(t.Context(), r, "POST", "/subjects/"+subject+"/versions", avroSchema("R", fields...))
	}
	register("s", "a")
	register("s", "b")
	register("t", "a")
	limit = 1
	wantResponse(t, register("s", "b"), 200, `{"id":2}`)
	wantResponse(t, register("s", "c"), 422, "max.schema.versions=1")
	wantResponse(t, register("u", "a"), 422, "max.schema.subjects=1")
	limit = 2
	wantResponse(t, register("t", "c"), 200, `{"id":3}`)
	wantResponse(t, send(t.Context(), r, "DELETE", "/subjects/t", ""), 200, "[1,2]")
	wantResponse(t, register("u", "a"), 422, "max.schema.subjects=2")
	wantResponse(t, send(t.Context(), r, "DELETE", "/subjects/t?permanent=true", ""), 200, "[1,2]")
	wantResponse(t, register("u", "a"), 200, `{"id":1}`)
}

func TestPrefixTakesOnlyItsShareOfTheLimits(t *testing.T) {
	r := direct(Options{Limits: func() (int, int, int) { return 4, 0, 40_000 },
		Shares: func() configs.StateShares { return configs.StateShares{{Prefix: "shop.", Percent: 50}} }})
	register := func(subject string, size int) *httptest.ResponseRecorder {
		text := `{"type":"int","doc":"` + strings.Repeat("x", size) + `"}`
		return send(t.Context(), r, "POST", "/subjects/"+subject+"/versions", bodyOf(text, ""))
	}
	wantResponse(t, register("shop.a", 10_000), 200, `{"id":`)
	wantResponse(t, register("shop.b", 10_001), 422, "prefix shop. have used their 50 % of max.schema.memory")
	wantResponse(t, register(":.other:shop.b", 1), 200, `{"id":`)
	wantResponse(t, register("shop.c", 2), 422, "prefix shop. have used their 50 % of max.schema.subjects")
	wantResponse(t, register("shop.a", 3), 200, `{"id":`)
	wantResponse(t, register("hr.a", 20_000), 200, `{"id":`)
}

func TestMemoryLimitAppliesOnlyToNewVersions(t *testing.T) {
	limit := 15_000
	r := direct(Options{Limits: func() (int, int, int) { return 0, 0, limit }})
	register := func(subject string, size int) *httptest.ResponseRecorder {
		return send(t.Context(), r, "POST", "/subjects/"+subject+"/versions", bodyOf(`{"type":"int","doc":"`+strings.Repeat("x", size)+`"}`, ""))
	}
	wantResponse(t, register("s", 10_000), 200, `{"id":1}`)
	wantResponse(t, register("t", 10_000), 422, "max.schema.memory=15000")
	wantResponse(t, send(t.Context(), r, "DELETE", "/subjects/s", ""), 200, "[1]")
	wantResponse(t, register("t", 10_000), 422, "max.schema.memory=15000")
	wantResponse(t, send(t.Context(), r, "DELETE", "/subjects/s?permanent=true", ""), 200, "[1]")
	wantResponse(t, register("t", 10_000), 200, `{"id":`)
	limit = 1
	wantResponse(t, register("t", 10_000), 200, `{"id":`)
}

func TestOnlyAdministratorsOfTheClusterChooseIDs(t *testing.T) {
	as := users(t, &memory{}, rule("ann", msg.AllOperations, "mine"), rule("admin", msg.AllOperations, "mine"),
		metadata.ACLCreated{ACL: msg.ACL{Resource: msg.ClusterACLResource, Pattern: msg.LiteralACLPattern, Name: msg.ClusterACLName,
			Principal: "User:admin", Host: "*", Operation: msg.AlterOperation, Permission: msg.AllowPermission}})
	const mode, refused = `{"mode":"IMPORT"}`, `{"error_code":40301`
	as("ann").want("PUT", "/mode/mine-value", mode, 403, refused)
	as("admin").want("PUT", "/mode/mine-value", mode, 200, mode)
	as("ann").want("POST", "/subjects/mine-value/versions", bodyOf(`"int"`, `,"id":7`), 403, refused)
	as("admin").want("POST", "/subjects/mine-value/versions", bodyOf(`"int"`, `,"id":7`), 200, `{"id":7}`)
	as("ann").want("PUT", "/mode/mine-value", `{"mode":"READWRITE"}`, 200, `{"mode":"READWRITE"}`)
}

func TestResponsesNameNoHiddenSubject(t *testing.T) {
	topic := &memory{}
	admin := serve(t, topic)
	admin.want("POST", "/subjects/mine-value/versions", avroSchema("R"), 200, `{"id":1}`)
	admin.want("POST", "/subjects/secret-value/versions", bodyOf(`["R"]`, `,"references":[{"name":"R","subject":"mine-value","version":1}]`),
		200, `{"id":2}`)
	ann := users(t, topic, rule("ann", msg.AllOperations, "mine"))("ann")
	ann.want("GET", "/subjects/mine-value/versions/1/referencedby", "", 200, "[]")
	ann.want("PUT", "/config/other", "{", 403, `{"error_code":40301`) // before the body is read
	for request, want := range map[string]int{
		"GET /schemas/ids/2": 403, "GET /schemas/ids/2/subjects": 403, "GET /schemas": 200, "DELETE /subjects/mine-value": 422,
	} {
		method, path, _ := strings.Cut(request, " ")
		if status, got := ann.ask(method, path, ""); status != want || strings.Contains(got, "secret") {
			t.Errorf("%s: got %d %s, want %d without the other subject's name", request, status, got, want)
		}
	}
}

func TestResolvedFormatNeedsReadOnAllReferences(t *testing.T) {
	topic := &memory{}
	admin := serve(t, topic)
	admin.has("POST", "/subjects/secret/versions", avroSchema("A", "secret"), 200)
	admin.has("POST", "/subjects/shared/versions", bodyOf(recordOf("B", `"A"`), references("A secret 1")), 200)
	admin.has("POST", "/subjects/mine/versions", bodyOf(`["B"]`, references("B shared 1")), 200)
	ann := users(t, topic, rule("ann", msg.ReadOperation, "mine"), rule("ann", msg.ReadOperation, "shared"))("ann")
	ann.has("GET", "/schemas/ids/3", "", 200)
	if status, got := ann.ask("GET", "/schemas/ids/3?format=resolved", ""); status != 403 || strings.Contains(got, "secret") {
		t.Errorf("got %d %s, want 403 without anything of the hidden subject", status, got)
	}
}

func TestLatestVersionIsSearchedOnceForAllReferences(t *testing.T) {
	c := catalog.New()
	for i := range 5000 {
		for _, r := range c.Put(&catalog.Version{Subject: "used", Version: i + 1, ID: 1}) {
			if err := c.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	// A search for each of them would take half a minute, under the store's lock.
	v := &catalog.Version{Subject: "s", References: slices.Repeat([]schema.Reference{{Subject: "used", Version: catalog.Latest}}, 300_000)}
	if d, err := resolve(c, v); err != nil || d.seen[""].Version != 5000 {
		t.Errorf("got %v and %v, want version 5000", d.seen[""], err)
	}
}

func TestLookupDecodesItsMetadataOnceAndEndsWithItsRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w := direct(Options{}).newWork(ctx, nil)
	version := func(metadata string) *catalog.Version {
		v := catalog.NewVersion(catalog.Version{Schema: `"int"`, Metadata: []byte(`{"properties":{"a":"` + metadata + `"}}`)})
		v.Identify(catalog.Exactly, v.Schema)
		return v
	}
	stored, posted := slices.Repeat([]*catalog.Version{version("a")}, 200), version(strings.Repeat("b", 100_000))
	fuzzing.CheckMemory(t, 8<<20, func() {
		if found, _, err := w.lookUp(stored, true, posted); found != nil || err != nil {
			t.Errorf("got %v and %v, want nothing", found, err)
		}
	})
	cancel()
	for _, v := range []*catalog.Version{stored[0], catalog.NewVersion(catalog.Version{Schema: `"long"`})} {
		if _, _, err := w.lookUp([]*catalog.Version{v}, false, posted); !interrupted(err) {
			t.Errorf("%s after the end of the request: got %v, want an interruption", v.Schema, err)
		}
	}
}

func TestQuotaCountsWhatARequestStores(t *testing.T) {
	user, large := "ann", `{"properties":{"a":"`+strings.Repeat("x", 20_000)+`"}}`
	for _, c := range [][3]string{
		{"POST", "/subjects/s/versions", bodyOf("long", "")}, {"POST", "/subjects/s/versions", "{" + encrypt + "}"},
		{"PUT", "/config/s", `{"compatibility":"FULL"}`}, {"DELETE", "/subjects/s/versions/1", ""}, {"records over REST"},
	} {
		now := clock.NewVirtual(time.Unix(1, 0))
		quotas := quota.New(now, nil)
		r := direct(Options{Quotas: quotas, Clock: now})
		wantResponse(t, send(t.Context(), r, "PUT", "/config/s", `{"defaultMetadata":`+large+"}"), 200, "")
		wantResponse(t, send(t.Context(), r, "POST", "/subjects/s/versions", bodyOf("int", "")), 200, "")
		quotas.Apply(imageWith(t, metadata.QuotaSet{Entity: msg.QuotaEntity{User: &user}, Key: msg.ProducerByteRate, Value: 1000}))
		if c[1] != "" {
			wantResponse(t, send(t.Context(), r, c[0], c[1], c[2]), 200, "")
		} else if _, err := r.Register(t.Context(), r.o.Client(nil), "s", NewSchema{Schema: "long"}); err != nil {
			t.Error(err)
		}
		if got := quotas.Pause(r.o.Client(nil), quota.Produced); got < 5*time.Second {
			t.Errorf("%s: got a pause of %v, want that for 20,000 bytes", c, got)
		}
	}
}

func TestInheritedMetadataHasALimit(t *testing.T) {
	g := &registration{v: &catalog.Version{Metadata: make([]byte, maxContractBytes), RuleSet: []byte("{}")}}
	if err := g.checkSubject(); err == nil || !strings.Contains(err.Error(), "inherit") {
		t.Errorf("got %v, want an error about the size", err)
	}
}
