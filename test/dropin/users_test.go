//go:build e2e

package dropin

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
)

func TestUsersFollowTheVariables(t *testing.T) {
	t.Parallel()
	dir, at := scratch.Dir(t), ports.Free(t, 1)[0]
	start := func(t *testing.T, users, passwords string) (await func(string)) {
		await = startServer(t, "KAFKA_LOG_DIRS="+dir, "KAFKA_LISTENERS=SASL_PLAINTEXT://"+at, "KAFKA_CLIENT_USERS="+users,
			"KAFKA_CLIENT_PASSWORDS="+passwords, "KAFKA_CONFIG_PROVIDERS=env", "PW=new")
		await(started)
		return await
	}
	as := func(mechanism, user, password string) string {
		return " --bootstrap-server " + at + " --command-config " + writeFile(t, fmt.Sprintf(
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.username=%s\nsasl.password=%s", mechanism, user, password))
	}
	t.Run("before", func(t *testing.T) { // its end kills the node
		start(t, "ann,bob", "old,b")
		expect(t, "kafka-configs --alter --entity-type users --entity-name eve --add-config SCRAM-SHA-256=[password=e]"+
			as("PLAIN", "ann", "old"), 0, "")
	})
	start(t, "ann,joe", "${env:PW},j")(`"users":["eve"]`)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256"} {
		for _, login := range []struct {
			user, password string
			code           int
		}{{"ann", "new", 0}, {"joe", "j", 0}, {"eve", "e", 0}, {"ann", "old", 1}, {"bob", "b", 1}} {
			expect(t, "kafka-topics --list"+as(mechanism, login.user, login.password), login.code, "")
		}
	}
}

func TestPlaceholdersOfClientsAreNotResolved(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at, "KAFKA_CONFIG_PROVIDERS=env", "PW=s3cret")(started)
	configs := "kafka-configs --entity-type brokers --entity-default --bootstrap-server " + at
	expect(t, configs+" --alter --add-config metric.reporters=${env:PW}", 0, "")
	expect(t, configs+" --describe", 0, "metric.reporters=${env:PW} ")
}
