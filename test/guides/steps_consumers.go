package guides

import (
	"regexp"
	"strings"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
)

// The steps of docs/build/testing-consumers.md.

const consumersPage = "docs/build/testing-consumers.md"

func saveConsumer(r *reader, e manual.Example) {
	long.NeedPython(r.t, "confluent_kafka")
	r.HangAfter = time.Hour
	r.Save(r.t, "consumer.py", e.Text)
}

var varying = regexp.MustCompile(`\d+|(?m:^ +\d.*\n)+`)

// compareStory leaves out the numbers and the events, since real processes are never timed alike.
func compareStory(r *reader, e manual.Example) {
	e.Text = "…\n" + varying.ReplaceAllStringFunc(e.Text, func(part string) string {
		if strings.HasSuffix(part, "\n") {
			return "…\n"
		}
		return "…"
	}) + "…\n"
	r.compare(e)
}

// corrected returns the page's consumer after the change that the page describes, with more work before the print.
func (r *reader) corrected(work string) string {
	return strings.NewReplacer(`"group.id"`, `"enable.auto.offset.store": False, "group.id"`, "print(", work+"print(").
		Replace(find(r.t, consumersPage, "import os").Text) + "        consumer.store_offsets(order)\n"
}

func correctConsumer(r *reader, e manual.Example) {
	r.Save(r.t, "consumer.py", r.corrected(""))
	r.shell(find(r.t, consumersPage, "orders -- python3"))
	e.Text = "…\n" + e.Text
	r.compare(e)
}

// searchWithDatabase supplies a service that stores each order in PostgreSQL.
func searchWithDatabase(r *reader, e manual.Example) {
	r.startPostgreSQL()
	r.Run(r.t, "psql -c 'CREATE TABLE invoices (id text PRIMARY KEY)'")
	r.Save(r.t, "empty-database.sh", "#!/bin/sh\npsql -c 'TRUNCATE invoices'")
	r.Save(r.t, "billing", `#!/usr/bin/env python3
import json, subprocess
psql = subprocess.Popen(["psql", "-v", "ON_ERROR_STOP=1"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
def store(order):
    psql.stdin.write(f"INSERT INTO invoices VALUES ('{json.loads(order.value())['id']}') ON CONFLICT DO NOTHING;\n")
    assert psql.stdout.readline().startswith("INSERT")
`+r.corrected("store(order); "))
	r.Expect(r.t, e.Text, "no bug found")
}

func useSamples(r *reader, e manual.Example) {
	r.Save(r.t, "orders.py", r.corrected(`assert b'"cents": 1250' in order.value(); `))
	r.Expect(r.t, "troupe sim app --topic orders --seeds 1 --faults none --samples "+r.Save(r.t, "samples", e.Text)+
		" -- python3 orders.py", "no bug found")
}
