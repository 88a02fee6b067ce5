package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestStorageCheckTriesEveryOperation(t *testing.T) {
	got := runShell(t, map[string]string{"TROUPE_OBJECT_STORE": t.TempDir()}, "", "storage", "check")
	if want := "put: ok\nget: ok\nlist: ok\ndelete: ok\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCloudRoleIsUsedOnlyIfTheSettingNamesIt(t *testing.T) {
	var signed atomic.Value
	var issued atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		if q.URL.Path == "/role" {
			issued.Add(1)
			io.WriteString(w, `{"AccessKeyId":"role","SecretAccessKey":"hunter2","Token":"hunter2-token","Expiration":"2200-01-01T00:00:00Z"}`)
			return
		}
		signed.Store(q.Header.Get("X-Amz-Security-Token") + " " + q.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `<?xml version="1.0"?><Error><Code>AccessDenied</Code></Error>`)
	}))
	defer server.Close()
	env := map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": server.URL + "/role"}
	expect := func(parameter, want, signature string, keys int32) {
		t.Helper()
		signed.Store("no request")
		out := runShell(t, env, "", "storage", "check", "--object-store", "s3://events?endpoint="+server.URL+parameter)
		if !strings.Contains(out, want) || strings.Contains(out, "hunter2") {
			t.Errorf("got %q, want %q and no credentials", out, want)
		}
		if got := signed.Load().(string); !strings.Contains(got, signature) || issued.Load() != keys {
			t.Errorf("got %q after %d keys of the role, want %q after %d", got, issued.Load(), signature, keys)
		}
	}
	expect("", "set AWS_ACCESS_KEY_ID", "no request", 0)
	env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"] = "fixed", "hunter2"
	expect("", "needs s3:PutObject", "Credential=fixed/", 0)
	expect("&credentials=role", "needs s3:PutObject", "hunter2-token AWS4-HMAC-SHA256 Credential=role/", 1)
}
