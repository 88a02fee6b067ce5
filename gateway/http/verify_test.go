package http

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/broker/admin"
)

func TestVerifySendsOneLineForEachLog(t *testing.T) {
	rates := []int64{}
	handler := newHandler(Options{
		Metrics: prometheus.NewRegistry(), Log: zerolog.Nop(), Admin: func() *admin.Client { return nil },
		VerifyLogs: func(_ context.Context, rate int64, report func(Verified)) error {
			rates = append(rates, rate)
			report(Verified{Topic: "a", Log: "x-0", Bytes: 7})
			return errors.New("the disk is gone")
		},
	})
	post := func(path string) *httptest.ResponseRecorder {
		q := httptest.NewRequest(http.MethodPost, path, nil)
		q.RemoteAddr = "127.0.0.1:4"
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, q)
		return w
	}
	const want = `{"topic":"a","partition":0,"log":"x-0","bytes":7}
{"partition":0,"bytes":0,"error":"the disk is gone"}
`
	if got := post("/admin/logs/verify?rate=5").Body.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := post("/admin/logs/verify?rate=-1").Code; got != http.StatusBadRequest {
		t.Errorf("a negative rate: status %d, want %d", got, http.StatusBadRequest)
	}
	if len(rates) != 1 || rates[0] != 5 {
		t.Errorf("the logs were verified with the rates %v, want 5 once", rates)
	}
}
