//go:build e2e

package kubernetes

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// users turns authentication on, and secure also TLS.
const (
	users  = "users: {secret: u}\n"
	secure = users + "tls: {secret: c}\n"
)

// everything turns all options on.
const everything = `
users: {secret: troupe-users}
tls: {issuer: {name: authority}}
external:
  enabled: true
  host: kafka-{index}.example.com
  annotations: {external-dns.alpha.kubernetes.io/hostname: "kafka-{index}.example.com"}
http: {ingress: {host: troupe.example.com, className: nginx, tlsSecret: web, pinConsumers: true, annotations: {a: b}}, annotations: {a: b}}
monitoring: {serviceMonitor: {enabled: true, loginSecret: metrics}, rules: {enabled: true}, dashboard: {enabled: true}}
podLabels: {a: b}
podAnnotations: {a: b}
nodeSelector: {a: b}
tolerations: [{key: a, operator: Exists}]
affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: []}}
priorityClassName: high
image: {pullSecrets: [registry]}
storage: {className: fast}
env: {TROUPE_LOG_LEVEL: debug}
`

func TestAllOptionsMakeManifestsOfKubernetes(t *testing.T) {
	all := render(t, everything)
	var kinds []string
	for _, m := range all {
		kinds = append(kinds, m.Kind)
	}
	slices.Sort(kinds)
	want := []string{"Certificate", "ConfigMap", "Ingress", "Job", "NetworkPolicy", "Notes", "PodDisruptionBudget", "PrometheusRule",
		"Service", "ServiceMonitor", "StatefulSet"}
	if got := slices.Compact(kinds); !slices.Equal(got, want) {
		t.Errorf("got the kinds %v, want %v", got, want)
	}
	external := all["Service troupe-1"]
	if got := external.Metadata.Annotations["external-dns.alpha.kubernetes.io/hostname"]; got != "kafka-1.example.com" {
		t.Errorf("the service of the second node has the name %q, want kafka-1.example.com", got)
	}
	if got := all["ConfigMap troupe-nodes"].Data["troupe-1.yaml"]; !strings.Contains(got, "EXTERNAL=kafka-1.example.com:9094") {
		t.Errorf("the second node has the settings %q, want that it advertises kafka-1.example.com", got)
	}
}

func TestPodsFindEachOtherBeforeTheyAreReady(t *testing.T) {
	all := render(t, "")
	set := all["StatefulSet troupe"].Spec
	if got := set.PodManagementPolicy; got != "Parallel" {
		t.Errorf("pods are started with the policy %q, want Parallel: founding waits for all of them", got)
	}
	if service := all["Service "+set.ServiceName]; !service.Spec.PublishNotReadyAddresses {
		t.Errorf("%s has no names for pods that wait; want publishNotReadyAddresses", set.ServiceName)
	}
}

// Kubernetes restarts pods whose template has changed.
func TestMoreReplicasRestartNoNode(t *testing.T) {
	for _, values := range []string{"", everything, users + "external: {enabled: true, type: NodePort, host: nodes.example.com}"} {
		three, five := render(t, values+"\nreplicas: 3"), render(t, values+"\nreplicas: 5")
		if a, b := three["StatefulSet troupe"].Spec.Template, five["StatefulSet troupe"].Spec.Template; !reflect.DeepEqual(a, b) {
			t.Errorf("with the values %q, the pods of three replicas are\n%+v\nand those of five\n%+v\nwant the same", values, a, b)
		}
	}
	three := render(t, users+`external: {enabled: true, hosts: [a, b, c]}`)
	other := render(t, users+`external: {enabled: true, hosts: [a, b, d]}`)
	if reflect.DeepEqual(three["StatefulSet troupe"].Spec.Template, other["StatefulSet troupe"].Spec.Template) {
		t.Error("a node that gets another address is not restarted")
	}
}

func TestMistakesInValuesAreNamed(t *testing.T) {
	for values, want := range map[string]string{
		"replcas: 5":                                  "'replcas' not allowed",
		"replicas: many":                              "'/replicas': got string, want integer",
		"replicas: 1":                                 "set founders to 1",
		"external: {enabled: true}":                   "external.host: say how",
		"external: {enabled: true, host: a}":          "must contain {index}",
		"external: {enabled: true, hosts: [a]}":       "external.hosts: there are 1, and 3 replicas",
		"tls: {secret: a, issuer: {name: b}}":         "choose either secret or issuer.name",
		"tls: {peers: off}":                           "'/tls/peers'",
		"http: {tls: require}":                        "require needs certificates",
		"tls: {issuer: {uri: a}}":                     "'/tls/issuer/uri'",
		"config: {a: 9223372036854775807}":            "config: a is too large for Helm",
		"env: {A: -9007199254740993}":                 "env: A is too large for Helm",
		"env: {TROUPE_SEEDS: a}":                      "TROUPE_SEEDS is set by the chart",
		"http: {service: none, ingress: {host: a.b}}": "http.service is none",
	} {
		err := check(t, new(any), "-chart", chart, "-values", values)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}

func TestOpenClusterIsExposedOnlyOnRequest(t *testing.T) {
	const mutualTLS = "tls: {secret: c}\nconfig: {ssl.client.auth: required}\n"
	for values, want := range map[string]string{
		"external: {enabled: true, hosts: [a, b, c]}": "external.enabled: clients outside",
		"http: {ingress: {host: a.b}}":                "http.ingress.host: clients outside",
		"http: {service: LoadBalancer}":               "http.service: clients outside",
		"http: {service: NodePort}":                   "http.service: clients outside",
	} {
		for _, open := range []string{"", "tls: {secret: c}\n", "config: {ssl.client.auth: required}\n"} {
			if err := check(t, new(any), "-chart", chart, "-values", open+values); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an error with %q", open+values, err, want)
			}
		}
		for _, remedy := range []string{users, mutualTLS, "allowOpenAccess: true\n"} {
			render(t, remedy+values)
		}
	}
}

// variable returns the values that the nodes' container has for a name, with commas between them.
func variable(all map[string]manifest, name string) string {
	var values []string
	for _, v := range all["StatefulSet troupe"].Spec.Template.Spec.Containers[0].Env {
		if v.Name == name {
			values = append(values, v.Value)
		}
	}
	return strings.Join(values, ",")
}

func TestNodesTrustTheNetworkOnlyBehindThePolicyOrOnRequest(t *testing.T) {
	const noPolicy = "networkPolicy: false\n"
	for values, want := range map[string]string{
		"": "", noPolicy: "", users: "off", secure: "require", secure + noPolicy: "require",
		users + noPolicy + `env: {TROUPE_PEER_TLS: "off"}`: "off",
	} {
		if got := variable(render(t, values), "TROUPE_PEER_TLS"); got != want {
			t.Errorf("with the values %q: got TROUPE_PEER_TLS=%s, want %q", values, got, want)
		}
	}
	const want = "any pod could join"
	if err := check(t, new(any), "-chart", chart, "-values", users+noPolicy); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("with users and no policy: got %v, want an error with %q", err, want)
	}
}

func TestHTTPSIsRequiredByDefaultWithCertificatesAndAuthentication(t *testing.T) {
	for values, want := range map[string]string{"": "accept", users: "accept", "tls: {secret: c}": "accept", secure: "require"} {
		if got := variable(render(t, values), "TROUPE_HTTP_TLS"); got != want {
			t.Errorf("with the values %q: got TROUPE_HTTP_TLS=%s, want %s", values, got, want)
		}
	}
}

func TestNotesWarnOfOpenAccess(t *testing.T) {
	for values, want := range map[string]string{
		"":                                    "",
		"networkPolicy: false":                "any pod can join",
		users:                                 "the HTTP listener takes passwords",
		secure + "http: {ingress: {host: a}}": "the ingress takes passwords",
		secure + "http: {ingress: {host: a, tlsSecret: s}}\nexternal: {enabled: true, hosts: [a, b, c]}": "",
	} {
		_, got, _ := strings.Cut(render(t, values)["Notes "].Data["text"], "WARNING: ")
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("with the values %q: got the warning %q, want %q", values, got, want)
		}
	}
}

func TestIngressAndMonitorUseHTTPSWhereItIsRequired(t *testing.T) {
	// null stands for an upgrade with --reuse-values from a chart without the value.
	for mode, want := range map[string]bool{"require": true, "auto": true, "accept": false, "null": false} {
		all := render(t, strings.Replace(everything, "http: {", "http: {tls: "+mode+", ", 1))
		ingress := all["Ingress troupe"].Metadata.Annotations
		got := []bool{variable(all, "TROUPE_HTTP_TLS") != "accept", all["Service troupe-http"].Spec.Ports[0].AppProtocol == "https",
			ingress["nginx.ingress.kubernetes.io/backend-protocol"] == "HTTPS"}
		if slices.Contains(got, !want) {
			t.Errorf("http.tls=%s: got HTTPS only in the pods, the service and the ingress: %v, want %v", mode, got, want)
		}
		if scheme := all["ServiceMonitor troupe"].Spec.Endpoints[0].Scheme; scheme != "https" || ingress["a"] != "b" {
			t.Errorf("http.tls=%s: got metrics by %q and the annotations %v, want https and the given ones", mode, scheme, ingress)
		}
	}
}

func TestCertificateHasOneNodeURIAndTheNamesThatItsCAPermits(t *testing.T) {
	for value, want := range map[string]struct {
		uri   string
		short bool
	}{
		"":                             {"troupe:node", true},
		"uri: null, shortNames: false": {"troupe:node", false},
		"uri: 'troupe://node'":         {"troupe://node", false},
	} {
		got := render(t, "tls: {issuer: {name: a, "+value+"}}")["Certificate troupe"].Spec
		if !slices.Equal(got.URIs, []string{want.uri}) {
			t.Errorf("with %q: got the URIs %q, want only %s", value, got.URIs, want.uri)
		}
		for _, name := range []string{"troupe", "troupe.streams", "troupe-http", "troupe-http.streams"} {
			if slices.Contains(got.DNSNames, name) != want.short {
				t.Errorf("with %q: got the names %q, want %s among them: %v", value, got.DNSNames, name, want.short)
			}
		}
	}
}

func TestIngressKeepsAConsumerWithItsNode(t *testing.T) {
	all := render(t, everything)
	ingress := all["Ingress troupe"]
	if got := ingress.Metadata.Annotations["nginx.ingress.kubernetes.io/upstream-hash-by"]; got != "$remote_addr" {
		t.Errorf("ingress-nginx chooses a pod by %q, want the client's address", got)
	}
	first := ingress.Spec.Rules[0].HTTP.Paths[0]
	pods := string(all["Service "+first.Backend.Service.Name].Spec.Selector)
	if first.Path != "/consumers" || !strings.Contains(pods, `pod-index":"0"`) {
		t.Errorf("with pinConsumers, %s leads to the pods %s, want /consumers and the first pod", first.Path, pods)
	}
}

func TestExactNumbersAreKept(t *testing.T) {
	const values = `config: {a: 9007199254740991, b: "9223372036854775807", c: 9000000000000000000}`
	args := render(t, values)["StatefulSet troupe"].Spec.Template.Spec.Containers[0].Args
	want := []string{"--set=a=9007199254740991", "--set=b=9223372036854775807", "--set=c=9000000000000000000"}
	if got := args[len(args)-3:]; !slices.Equal(got, want) {
		t.Errorf("got the arguments %q, want %q", got, want)
	}
}

func TestStartupProbeOutlastsItsWaitForLinks(t *testing.T) {
	probe := render(t, "{}")["StatefulSet troupe"].Spec.Template.Spec.Containers[0].StartupProbe
	_, value, _ := strings.Cut(probe.HTTPGet.Path, "&max-link-wait=")
	wait, err := time.ParseDuration(value)
	killedAfter := time.Duration(probe.PeriodSeconds*probe.FailureThreshold) * time.Second
	if err != nil || wait <= 0 || killedAfter < wait+24*time.Hour {
		t.Errorf("got the probe %s, which gives up after %s, want a max-link-wait that ends at least a day earlier", probe.HTTPGet.Path,
			killedAfter)
	}
	if wait < 7*24*time.Hour {
		t.Errorf("got a max-link-wait of %s, want a rollout that waits at least a week for the repair of a link", wait)
	}
}

func TestUpgradesAndRollbacksAreChecked(t *testing.T) {
	// null stands for an upgrade with --reuse-values from a chart without the values.
	all := render(t, "{upgradeCheck: null, minReadySeconds: null}")
	set := all["StatefulSet troupe"].Spec
	if set.MinReadySeconds != 15 {
		t.Errorf("got minReadySeconds %d, want 15", set.MinReadySeconds)
	}
	for event, pods := range map[string]int{"upgrade": 3, "rollback": 1} {
		job := all["Job troupe-"+event+"-check"]
		if got := job.Metadata.Annotations["helm.sh/hook"]; got != "pre-"+event {
			t.Fatalf("got the hook %q, want pre-%s", got, event)
		}
		got := strings.Join(job.Spec.Template.Spec.Containers[0].Args, " ")
		if !strings.HasPrefix(got, "cluster check --wait=30s --max-nodes=3 ") || strings.Count(got, ":8080") != pods {
			t.Errorf("%s: got the arguments %q, want a check of %d pods", event, got, pods)
		}
		const label = "app.kubernetes.io/name"
		if got := job.Spec.Template.Metadata.Labels[label]; got == set.Template.Metadata.Labels[label] {
			t.Errorf("%s: the pod has %s=%s, want another value than the services select", event, label, got)
		}
	}
	if _, found := render(t, "upgradeCheck: {enabled: false}")["Job troupe-upgrade-check"]; found {
		t.Error("got a check although it is disabled, want none")
	}
}
