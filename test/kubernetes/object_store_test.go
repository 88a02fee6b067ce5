//go:build e2e

package kubernetes

import (
	"strings"
	"testing"
)

func TestObjectStoreTakesEitherKeysOrARole(t *testing.T) {
	for values, want := range map[string]string{
		`objectStore: null`:                       "",
		`objectStore: {url: "s3://b", secret: s}`: " s3://b s/AWS_ACCESS_KEY_ID s/AWS_SECRET_ACCESS_KEY",
		`{objectStore: {url: "s3://b?credentials=role"}, serviceAccountName: tier}`: "tier s3://b?credentials=role",
	} {
		pod := render(t, values)["StatefulSet troupe"].Spec.Template.Spec
		got := pod.ServiceAccountName
		for _, v := range pod.Containers[0].Env {
			if v.Name == "TROUPE_OBJECT_STORE" {
				got += " " + v.Value
			} else if from := v.ValueFrom.SecretKeyRef; from.Key == v.Name {
				got += " " + from.Name + "/" + from.Key
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
	err := check(t, new([]manifest), "-chart", chart, "-values", `objectStore: {url: "s3://b"}`)
	if err == nil || !strings.Contains(err.Error(), "needs either") {
		t.Errorf("without credentials: got %v, want an error that asks for them", err)
	}
}
