package kubernetes

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// everything turns all options on.
const everything = `
users: {secret: troupe-users}
tls: {issuer: {name: authority}}
external:
  enabled: true
  host: kafka-{index}.example.com
  annotations: {external-dns.alpha.kubernetes.io/hostname: "kafka-{index}.example.com"}
http: {ingress: {host: troupe.example.com, className: nginx, tlsSecret: web, annotations: {a: b}}, annotations: {a: b}}
monitoring: {serviceMonitor: {enabled: true, loginSecret: metrics}, rules: {enabled: true}, dashboard: {enabled: true}}
podLabels: {a: b}
podAnnotations: {a: b}
nodeSelector: {a: b}
tolerations: [{key: a, operator: Exists}]
affinity: {nodeAffinity: {}}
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
	want := []string{"Certificate", "ConfigMap", "Ingress", "NetworkPolicy", "Notes", "PodDisruptionBudget", "PrometheusRule",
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
	for _, values := range []string{"", everything, "external: {enabled: true, type: NodePort, host: nodes.example.com}"} {
		three, five := render(t, values+"\nreplicas: 3"), render(t, values+"\nreplicas: 5")
		if a, b := three["StatefulSet troupe"].Spec.Template, five["StatefulSet troupe"].Spec.Template; !reflect.DeepEqual(a, b) {
			t.Errorf("with the values %q, the pods of three replicas are\n%+v\nand those of five\n%+v\nwant the same", values, a, b)
		}
	}
	three := render(t, `external: {enabled: true, hosts: [a, b, c]}`)
	other := render(t, `external: {enabled: true, hosts: [a, b, d]}`)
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
		"env: {TROUPE_SEEDS: a}":                      "TROUPE_SEEDS is set by the chart",
		"http: {service: none, ingress: {host: a.b}}": "http.service is none",
	} {
		err := check(t, new(any), "-chart", chart, "-values", values)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}

func TestNotesWarnOfOpenAccess(t *testing.T) {
	const users, secure = "users: {secret: u}\n", "users: {secret: u}\ntls: {secret: c}\n"
	for values, want := range map[string]string{
		"": "",
		"external: {enabled: true, hosts: [a, b, c]}":       "external.enabled opens Kafka",
		"http: {ingress: {host: a.b}}":                      "the ingress a.b opens",
		"http: {service: LoadBalancer}":                     "http.service opens HTTP",
		"networkPolicy: false":                              "any pod can join",
		users:                                               "the HTTP listener takes passwords",
		secure + "http: {tls: require, ingress: {host: a}}": "the ingress takes passwords",
		secure + "http: {tls: require, ingress: {host: a, tlsSecret: s}}\nexternal: {enabled: true, hosts: [a, b, c]}": "",
	} {
		_, got, _ := strings.Cut(render(t, values)["Notes "].Data["text"], "WARNING: ")
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("with the values %q: got the warning %q, want %q", values, got, want)
		}
	}
}

func TestIngressAndMonitorUseHTTPSWhereItIsRequired(t *testing.T) {
	// null stands for an upgrade with --reuse-values from a chart without the value.
	for mode, want := range map[string]bool{"require": true, "accept": false, "null": false} {
		all := render(t, strings.Replace(everything, "http: {", "http: {tls: "+mode+", ", 1))
		ingress, variable := all["Ingress troupe"].Metadata.Annotations, false
		for _, v := range all["StatefulSet troupe"].Spec.Template.Spec.Containers[0].Env {
			variable = variable || v.Name == "TROUPE_HTTP_TLS"
		}
		got := []bool{variable, all["Service troupe-http"].Spec.Ports[0].AppProtocol == "https",
			ingress["nginx.ingress.kubernetes.io/backend-protocol"] == "HTTPS"}
		if slices.Contains(got, !want) {
			t.Errorf("http.tls=%s: got HTTPS only in the pods, the service and the ingress: %v, want %v", mode, got, want)
		}
		if scheme := all["ServiceMonitor troupe"].Spec.Endpoints[0].Scheme; scheme != "https" || ingress["a"] != "b" {
			t.Errorf("http.tls=%s: got metrics by %q and the annotations %v, want https and the given ones", mode, scheme, ingress)
		}
	}
}

func TestCertificateHasOneNodeURI(t *testing.T) {
	for value, want := range map[string]string{"": "troupe:node", "uri: null": "troupe:node", "uri: 'troupe://node'": "troupe://node"} {
		got := render(t, "tls: {issuer: {name: a, "+value+"}}")["Certificate troupe"].Spec.URIs
		if !slices.Equal(got, []string{want}) {
			t.Errorf("with %q: got the URIs %q, want only %s", value, got, want)
		}
	}
}
