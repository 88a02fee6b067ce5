//go:build e2e

package dropin

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

// mountImage lays an overlay over this machine's files, at $1/root.
const mountImage = `mount -t tmpfs image "$1"; cd "$1"; mkdir root upper work
mount -t overlay image -o lowerdir=/,upperdir=upper,workdir=work root; mount --rbind /dev root/dev; mount -t proc proc root/proc
ip link set lo up
`

// installImage installs the binary $2 as the Dockerfile does.
const installImage = mountImage + `cp -r "$OLDPWD/../../cmd/troupe/packaging/dropin" root/dropin; install "$2" root/usr/bin/troupe
chroot root sh /dropin/install
`

// runImage runs the script $4 as the user $3. The first process stays root's: a change of its user would cancel the signal with which
// unshare ends the namespace.
const runImage = installImage + `chroot --userspec="$3" root env -i -C /home/appuser PATH=/usr/bin:/bin sh -ec "$4" &
wait`

func TestImageHasTheEntryPointsOfKafkasImages(t *testing.T) {
	long.Test(t)
	inNamespaces := func(t *testing.T, script string, args ...string) *exec.Cmd {
		return exec.CommandContext(t.Context(), "unshare", append([]string{"-mnpf", "--kill-child", "sh", "-ec", script, "-", t.TempDir()},
			args...)...)
	}
	if out, err := inNamespaces(t, mountImage).CombinedOutput(); err != nil {
		long.Missing(t, fmt.Errorf("root, unshare, ip and overlayfs are needed: %w: %s", err, out))
	}
	t.Run("shell", func(t *testing.T) {
		script := `false &>/dev/null || echo -e "<$(echo -e k{1..2})>"
			for name in acls get-offsets metadata-quorum features; do kafka-$name.sh --version; done; echo complete`
		await := background(t, inNamespaces(t, runImage, program.Troupe(t), "1000:1000", script))
		await("<k1 k2>")
		await("complete")
	})
	t.Run("remedy for a volume of root", func(t *testing.T) {
		script := `start() { KAFKA_LOG_DIRS="/new volume/logs" chroot --userspec=1000:1000 / /etc/kafka/docker/run 2>&1; }
			PATH=$PATH:/usr/sbin; mkdir "/new volume"; eval "sh $(start | sed -n 's/.*--entrypoint sh SERVICE\(.*\)\x60.*/\1/p')"; start`
		background(t, inNamespaces(t, runImage, program.Troupe(t), "0:0", script))(started)
	})
	// As in Testcontainers, process 1 is a shell that does not exec the node.
	asFirstProcess := func(t *testing.T, script string) *exec.Cmd {
		return inNamespaces(t, installImage+`exec chroot root env -i PATH=/usr/bin:/bin bash -c "$3"`, program.Troupe(t), script)
	}
	for _, dir := range []string{"/etc/confluent/docker", "/etc/kafka/docker"} {
		t.Run("SIGTERM with "+dir, func(t *testing.T) {
			await := background(t, asFirstProcess(t, "cd "+dir+`; . ./bash-config
				(until grep -qs 'Kafka Server started' /ready; do sleep 0.05; done; kill 1) & ./launch >/ready; :`))
			await(`"message":"stopped"`)
		})
	}
	t.Run("exit code", func(t *testing.T) {
		c := asFirstProcess(t, "set -e; . /etc/confluent/docker/bash-config; (exit 7); :")
		if out, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != 7 {
			t.Errorf("got %v: %s, want exit code 7", c.ProcessState, out)
		}
	})
	for name, test := range map[string]struct{ user, start, topics string }{
		"apache":  {"1000:1000", "/etc/kafka/docker/run", "./opt/kafka/bin/kafka-topics.sh"},
		"bitnami": {"1001:0", "/opt/bitnami/scripts/kafka/entrypoint.sh /run.sh", "/opt/bitnami/kafka/bin/kafka-topics.sh"},
		// Testcontainers edits the scripts, and some of its modules run them one by one.
		"confluent": {"1000:1000", `cd /etc/confluent/docker; . ./bash-config; sed -i /ZOOKEEPER/d configure; echo >ensure
			echo 'kafka-storage format -g -t $(kafka-storage random-uuid) --config=x' >>configure; ./configure; ./launch`, "kafka-topics"},
		"zookeeper": {"1000:1000", `command -v zookeeper-server-start >zookeeper.properties; echo >/etc/confluent/docker/ensure
			/etc/confluent/docker/run KAFKA_ZOOKEEPER_CONNECT=localhost:2181 KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1`, "kafka-topics.sh"},
	} {
		t.Run(name, func(t *testing.T) {
			script := "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9093; " + test.start + " &\n" + test.topics +
				" --bootstrap-server 127.0.0.1:9093 --create --topic t; wait"
			await := background(t, inNamespaces(t, runImage, program.Troupe(t), test.user, script))
			for _, text := range []string{started, "[KafkaServer id=1] started", "Kafka Server started", "Created topic t."} {
				await(text)
			}
		})
	}
}
