//go:build e2e

package serde

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/test/clients/serde/testdata/shop"
	"github.com/troupe/troupe/test/serdetest"
)

const encryptsPII = `ENCRYPT rule "pii"`

func ruleSet(kind string, rule object) object { return object{"ruleSet": object{kind: []object{rule}}} }

var encryption = ruleSet("domainRules", object{"name": "pii", "type": "ENCRYPT"})

func TestNoPlainTextIsWrittenUnderAnEncryptionRule(t *testing.T) {
	w := newWorld(t)
	w.send("PUT", "/config/t-value", object{"overrideRuleSet": encryption["ruleSet"]})
	for _, mode := range []serde.Mode{serde.AutoRegister, serde.AutoRegister, serde.LookUp, serde.UseLatest} {
		w.wantError(errorOf(avroOf[object](w, userV1, serde.Config{Mode: mode}).Encode(t.Context(), values, ann)), false, encryptsPII)
	}
}

// formats make a new serde, and return a function that encodes a value with it.
var formats = map[string]func(*world, serde.Config) func() error{
	"Avro": func(w *world, c serde.Config) func() error { return encoding(w, avroOf[object](w, userV1, c), ann) },
	"JSON": func(w *world, c serde.Config) func() error {
		return encoding(w, jsonOf[object](w, point, c), object{"x": 1})
	},
	"Protobuf": func(w *world, c serde.Config) func() error {
		return encoding(w, protoOf[*shop.Money](w, c), &shop.Money{})
	},
}

func encoding[T any](w *world, s serde.Serde[T], v T) func() error {
	return func() error { return errorOf(s.Encode(w.Context(), values, v)) }
}

func (w *world) wantNoError(err error) {
	w.Helper()
	if err != nil {
		w.Errorf("got %v, want no error", err)
	}
}

// addVersion gives the subject a version with another schema, so that the serdes' own schema stays without its rules.
func (w *world) addVersion(rules object) {
	w.send("PUT", "/config", object{"compatibility": "NONE"})
	latest := w.send("GET", "/subjects/t-value/versions/latest", nil).(object)
	other := map[any]string{"JSON": `{"type":"object"}`, "PROTOBUF": file("shop/money.proto") + "message Other {}"}[latest["schemaType"]]
	if other == "" {
		other = strings.Replace(userV1, `"int"`, `"long"`, 1)
	}
	w.send("POST", "/subjects/t-value/versions", object{"schema": other, "schemaType": latest["schemaType"], "ruleSet": rules["ruleSet"]})
}

// inBubble runs a test on a virtual clock. Its registry is reached through pipes, and intercept may respond in its place.
func inBubble(t *testing.T, intercept func(http.ResponseWriter, *http.Request) bool, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, handler: serdetest.NewRegistry()}
		w.registry = w.connect("http://registry.invalid", serde.WithDialer(func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				if q, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
					w.requests.Add(1)
					to := httptest.NewRecorder()
					to.Header().Set("Connection", "close")
					if intercept == nil || !intercept(to, q) {
						w.handler.ServeHTTP(to, q)
					}
					_ = to.Result().Write(far) // the client may have given up
				}
			}()
			return near, nil
		}))
		test(w)
		time.Sleep(time.Hour) // checks in the background end
	})
}

func TestRuleOfTheLatestVersionStopsNewAndRunningSerdes(t *testing.T) {
	for name, format := range formats {
		for _, mode := range []serde.Mode{serde.AutoRegister, serde.LookUp, serde.UseLatest} {
			t.Run(fmt.Sprint(name, "/", mode), func(t *testing.T) {
				inBubble(t, nil, func(w *world) {
					w.wantNoError(format(w, serde.Config{})())
					busy, idle := format(w, serde.Config{Mode: mode}), format(w, serde.Config{Mode: mode})
					w.wantNoError(busy())
					w.wantNoError(idle())
					w.addVersion(encryption)
					w.wantError(format(w, serde.Config{Mode: mode})(), false, encryptsPII)
					for range 60 {
						_ = busy() // it may not know the rule yet
						time.Sleep(time.Second)
					}
					w.wantError(busy(), false, encryptsPII)
					w.wantError(idle(), false, encryptsPII)

					w.send("POST", "/subjects/t-value/versions", object{"ruleSet": object{}})
					time.Sleep(time.Minute)
					w.wantNoError(busy())
				})
			})
		}
	}
}

func TestOnlyEnabledEncryptionRulesStopOlderVersions(t *testing.T) {
	for _, c := range []struct {
		rules object
		want  string
	}{
		{ruleSet("encodingRules", object{"name": "all", "type": "ENCRYPT_PAYLOAD"}), `ENCRYPT_PAYLOAD rule "all"`},
		{ruleSet("domainRules", object{"name": "pii", "type": "ENCRYPT", "disabled": true}), ""},
		{ruleSet("domainRules", object{"name": "adult", "type": "CEL"}), ""},
		{ruleSet("encodingRules", object{"name": "small", "type": "COMPRESS"}), ""},
	} {
		w := newWorld(t)
		w.wantNoError(useOnce(w, w.registry))
		w.addVersion(c.rules)
		if err := useOnce(w, w.registry); c.want == "" {
			w.wantNoError(err)
		} else {
			w.wantError(err, false, c.want)
		}
	}
}

func TestRulesCostTwoRequestsAMinute(t *testing.T) {
	inBubble(t, nil, func(w *world) {
		write := formats["Avro"](w, serde.Config{})
		w.wantNoError(write())
		before := w.requests.Load()
		for range 605 {
			time.Sleep(time.Second)
			w.wantNoError(write())
		}
		time.Sleep(time.Hour)
		if got := w.requests.Load() - before; got != 20 {
			w.Errorf("got %d requests in ten busy minutes and an idle hour, want 20", got)
		}
	})
}

func TestRuleStopsAUserWhoMayOnlyRegister(t *testing.T) {
	var restricted atomic.Bool
	inBubble(t, func(to http.ResponseWriter, q *http.Request) bool {
		needsRead := restricted.Load() && q.Method == http.MethodGet && q.URL.Query().Get("rulesOnly") != "true"
		if needsRead {
			http.Error(to, `{"error_code":40301,"message":"denied"}`, http.StatusForbidden)
		}
		return needsRead
	}, func(w *world) {
		w.wantNoError(useOnce(w, w.registry))
		w.addVersion(encryption)
		restricted.Store(true)
		w.wantError(useOnce(w, w.registry), false, encryptsPII)
	})
}

func TestRegistryThatHidesItsRulesStopsNoProducer(t *testing.T) {
	var denials atomic.Int64
	inBubble(t, func(to http.ResponseWriter, q *http.Request) bool {
		if q.Method == http.MethodGet {
			denials.Add(1)
			http.Error(to, `{"error_code":40301,"message":"denied"}`, http.StatusForbidden)
		}
		return q.Method == http.MethodGet
	}, func(w *world) {
		write := formats["Avro"](w, serde.Config{})
		for range 50 {
			w.wantNoError(write())
			time.Sleep(time.Minute)
		}
		if got := denials.Load(); got != 1 {
			w.Errorf("got %d denied requests in 50 minutes, want 1", got)
		}
	})
}

func TestRegistryThatHangsChangesNoResultAndCostsOneWait(t *testing.T) {
	var hangs atomic.Bool
	inBubble(t, func(http.ResponseWriter, *http.Request) bool {
		if hangs.Load() {
			time.Sleep(time.Minute)
		}
		return false
	}, func(w *world) {
		users := avroOf[object](w, userV1, serde.Config{})
		writeAll := func() {
			for i := range 10 {
				w.wantNoError(errorOf(users.Encode(w.Context(), serde.Field{Topic: fmt.Sprint("open", i)}, ann)))
			}
		}
		writeAll()
		encode(w, users, ann)
		w.addVersion(encryption)
		time.Sleep(time.Minute)
		w.wantError(encoding(w, users, ann)(), false, encryptsPII)
		hangs.Store(true)
		var waited time.Duration
		for range 10 {
			time.Sleep(5 * time.Minute)
			start := time.Now()
			writeAll()
			w.wantError(encoding(w, users, ann)(), false, encryptsPII)
			waited += time.Since(start)
		}
		if waited != time.Second {
			w.Errorf("got waits of %v in all, want 1s", waited)
		}
	})
}

func TestFirstValueFailsWhileTheLatestVersionIsUnknown(t *testing.T) {
	inBubble(t, func(to http.ResponseWriter, q *http.Request) bool {
		if q.Method == http.MethodGet {
			http.Error(to, "busy", http.StatusServiceUnavailable)
		}
		return q.Method == http.MethodGet
	}, func(w *world) { w.wantError(useOnce(w, w.registry), false, "503") })
}
