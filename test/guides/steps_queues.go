package guides

import (
	"regexp"
	"strings"
	"syscall"

	"github.com/troupe/troupe/test/manual"
)

// goWorker also runs the example on a new cluster, since it promises to create a missing queue.
func goWorker(r *reader, e manual.Example) {
	r.runGo(e)
	newReader(r.t, r.settings).runGo(e)
}

// bashWorker gives the worker a job that fails once.
func bashWorker(r *reader, e manual.Example) {
	r.Save(r.t, "send", "#!/bin/sh\ncat >> attempts\n[ $(wc -l < attempts) = 2 ]")
	r.Run(r.t, `echo '{"to":"bash"}' | troupe produce emails`)
	worker := r.Start(r.t, "unset CURL_HOME; export no_proxy=*\n"+e.Text, "") // its -f conflicts with the terminal's settings
	r.await(worker, `[ "$(grep -c '^{"to":"bash"}$' attempts)" = 2 ] && troupe queue list | grep -E '^emails +0 '`)
	worker.Kill()
}

var receiptHeader = regexp.MustCompile(`Troupe-Receipt: (\S+)`)

func acknowledgeOverNATS(r *reader, e manual.Example) {
	receipt := receiptHeader.FindStringSubmatch(r.printed)
	if receipt == nil {
		r.t.Fatalf("%s: got %q from the take, want a receipt", e, r.printed)
	}
	r.Run(r.t, strings.ReplaceAll(e.Text, "RECEIPT", receipt[1]))
}

func shareConsumer(r *reader, e manual.Example) {
	r.installKafkaScript("kafka-console-share-consumer.sh", "org.apache.kafka.tools.consumer.ConsoleShareConsumer")
	r.Run(r.t, `echo '{"to":"java"}' | troupe produce emails`)
	consumer := r.Start(r.t, e.Text, `{"to":"java"}`)
	consumer.Signal(syscall.SIGINT) // it accepts the job as it closes
	consumer.ExitCode()
}
