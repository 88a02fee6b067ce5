package guides

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
)

// The programs of docs/build/clients.md all keep running until the end of the page. r.printed is the output that the page states.

func javaClient(r *reader, e manual.Example) {
	jars := strings.TrimSuffix(kafka.Need(r.t), "*")
	classPath := r.Run(r.t, fmt.Sprintf("printf %%s: %[1]qkafka-clients-* %[1]qslf4j-api-*", jars))
	r.start(java(classPath)+r.Save(r.t, "Orders.java", e.Text), r.printed)
}

func pythonClient(r *reader, e manual.Example) {
	long.NeedPython(r.t, "confluent_kafka")
	r.start("python3 "+r.Save(r.t, "kafka_client.py", e.Text), r.printed)
}

func nodeClient(r *reader, e manual.Example) {
	long.NeedJavaScript(r.t, "kafkajs")
	r.start("NODE_PATH=$(npm root -g) node "+r.Save(r.t, "client.js", e.Text), r.printed)
}

func natsPythonClient(r *reader, e manual.Example) {
	long.NeedPython(r.t, "nats")
	r.startTwoMembers(e, "python3 "+r.Save(r.t, "nats_client.py", e.Text), r.printed)
}

func natsJavaClient(r *reader, e manual.Example) {
	jars := kafka.NeedLibrary(r.t, "io.nats", "jnats", "2.26.4")
	r.startTwoMembers(e, java(jars)+r.Save(r.t, "NatsOrders.java", e.Text), "Zoë: two apples\n")
}

// startTwoMembers starts two copies of a NATS program. They must be two members of its group, and commit what they have printed.
func (r *reader) startTwoMembers(e manual.Example, command, want string) {
	_, group, _ := strings.Cut(e.Text, "troupe.group.")
	group, _, _ = strings.Cut(group, ".")
	describe := "troupe group describe " + group + " | tee /dev/stderr | grep "
	first := r.Start(r.t, command, want)
	r.await(first, describe+"'lag 0,'")
	second := r.Start(r.t, command, "")
	r.await(second, describe+"'2 members'")
	r.await(first, describe+"'2 members, lag 0,'")
}

// httpClient ends the page. No program may have kept another from its records, or fail for a record without a key.
func httpClient(r *reader, e manual.Example) {
	r.Expect(r.t, e.Text, r.printed)
	r.Run(r.t, "echo 'no key' | troupe produce orders; echo 'the end' | troupe produce orders --key bob")
	for _, j := range r.jobs {
		j.Await("bob: the end\n")
		if strings.Contains(j.Cmd.String(), r.examples) {
			r.interrupt(j)
		}
	}
}
