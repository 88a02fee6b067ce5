// Package kubernetes checks the Helm chart in cmd/troupe/packaging/helm. The tests start and stop real nodes with the arguments,
// variables, files and probes of the manifests, as a kubelet does.
//
// The long tests need no Kubernetes: the chart is rendered by Helm's own engine, and the manifests are decoded strictly into the types
// of Kubernetes. These are dependencies of the command check.go only. Its first build downloads them and takes a minute or two.
//
// `make chart` runs release_test.go: Helm installs and upgrades the chart in an API server of the test's own, and Kubernetes' controllers
// decide which pods are replaced or may be evicted. It never uses another cluster, or the user's kubeconfig.
package kubernetes
