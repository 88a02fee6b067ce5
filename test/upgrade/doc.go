// Package upgrade upgrades the nodes of a cluster one by one from an earlier release while clients work.
//
// The earlier release's binary is built from its commit:
//
//	git worktree add /tmp/earlier COMMIT && (cd /tmp/earlier && go build -o /tmp/troupe-earlier ./cmd/troupe)
//	go test ./test/upgrade -v -timeout 30m -upgrade.from /tmp/troupe-earlier
//
// TestClientsWorkWhileNodesAreUpgraded and TestClusterGoesBackToTheEarlierRelease are for releases without transactions,
// TestTransactionsEndWhileNodesAreUpgraded is for those with them, and TestTopicsAreCreatedWhileNodesAreUpgraded for all.
// TestAllProtocolsWorkWhileNodesAreUpgraded needs a release with the REST API and the schema registry.
// TestSingleNodeGoesBackAfterACleanStop needs a release without a commit log.
package upgrade
