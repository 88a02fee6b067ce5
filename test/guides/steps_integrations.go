package guides

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/ports"
)

// The steps of the pages about other projects' frameworks.

// kafkaStreams runs a small application with the printed settings.
func kafkaStreams(r *reader, e manual.Example) {
	r.Run(r.t, "troupe topic create words; echo hello | troupe produce words")
	jars := kafka.NeedLibrary(r.t, "org.apache.kafka", "kafka-streams", "4.4.0")
	source := filepath.Join(manual.Root(r.t), "test/guides/testdata/Words.java")
	app := r.Start(r.t, java(jars)+source+" "+r.Save(r.t, "streams.properties", e.Text), "hello")
	r.Expect(r.t, "troupe group describe counter", "counter: streams")
	app.Kill()
}

// kafkaConnect adds the printed lines to the other settings of Kafka's connect-distributed.properties.
func kafkaConnect(r *reader, e manual.Example) {
	rest := ports.Free(r.t, 1)[0]
	file := r.Save(r.t, "connect-distributed.properties", "listeners=http://"+rest+`
group.id=connect-cluster
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
`+e.Text)
	worker := r.Start(r.t, java(kafka.Need(r.t))+"org.apache.kafka.connect.cli.ConnectDistributed "+file, "")
	r.await(worker, "curl "+rest+"/health")
	worker.Kill()
}

// serveBeside starts the node on ports of its own.
func serveBeside(r *reader, e manual.Example) {
	free := ports.Free(r.t, 5)
	r.Start(r.t, fmt.Sprintf("export TROUPE_KAFKA=%s TROUPE_HTTP=%s TROUPE_PEER=%s TROUPE_NATS=%s TROUPE_NATS_ROUTES=%s\n",
		free[0], free[1], free[2], free[3], free[4])+e.Text, "ready ").Kill()
}

func downgradeFeature(r *reader, e manual.Example) {
	r.installKafkaScript("kafka-features.sh", "org.apache.kafka.tools.FeatureCommand")
	r.Expect(r.t, strings.ReplaceAll(e.Text, "a:9092", "localhost:9092"), "transaction.version was downgraded to 1")
}

// startPostgreSQL starts a server with the database shop, and makes it the one that psql connects to.
func (r *reader) startPostgreSQL() {
	long.NeedCommands(r.t, "psql", "pg_config")
	host, port, _ := net.SplitHostPort(ports.Free(r.t, 1)[0])
	r.Env = append(r.Env, "PGHOST="+host, "PGPORT="+port, "PGUSER=postgres", "PGDATABASE=shop")
	r.Renames = append(r.Renames, "database.port=5432", "database.port="+port)
	dir, err := os.MkdirTemp("", "postgres") // another user can't reach the test's directories
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { os.RemoveAll(dir) })
	server := r.Start(r.t, fmt.Sprintf(`cd %q; bin=$(pg_config --bindir)
		if [ $UID = 0 ]; then chown nobody .; as="setpriv --reuid=nobody"; fi # PostgreSQL does not run as root
		$as $bin/initdb --username postgres --no-sync data
		exec $as $bin/postgres -D data -h $PGHOST -k '' -c wal_level=logical`, dir), "")
	r.atEnd = func() { r.interrupt(server) } // a kill would leave its shared memory behind
	r.await(server, "psql postgres -c 'CREATE DATABASE shop'")
}

func prepareDatabase(r *reader, e manual.Example) {
	r.startPostgreSQL()
	r.Renames = append(r.Renames, "localhost:8083", ports.Free(r.t, 1)[0])
	r.Run(r.t, "psql -v ON_ERROR_STOP=1 -f "+r.Save(r.t, "prepare.sql", e.Text))
}

func startDebezium(r *reader, e manual.Example) {
	connector := kafka.NeedLibrary(r.t, "io.debezium", "debezium-connector-postgres", "3.7.0.Final")
	r.Run(r.t, "mkdir -p plugins/debezium; cp "+connector+".jar plugins/debezium")
	logger := kafka.NeedLibrary(r.t, "org.slf4j", "slf4j-simple", "1.7.36")
	r.Install(r.t, "connect-standalone.sh", "#!/bin/sh\n"+java(kafka.Need(r.t)+":"+logger)+
		`org.apache.kafka.connect.cli.ConnectStandalone "$@" 2>&1`)
	r.start(e.Text, "Processing messages")
}

// installQuix installs into a virtual environment, which the later steps use.
func installQuix(r *reader, e manual.Example) {
	long.NeedPython(r.t, "venv")
	r.Env = append(r.Env, "PATH="+r.Run(r.t, `python3 -m venv venv; printf %s "$PWD/venv/bin:$PATH"`))
	r.shell(e)
}

func killQuix(r *reader, e manual.Example) {
	r.jobs[0].Kill()
	r.start("rm -r state; python3 revenue.py", "")
	r.shellExits(". ./variables\n"+e.Text, 0)
}
