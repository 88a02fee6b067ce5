package http

import (
	stdlog "log"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/troupe/troupe/gateway/broker/rights"
)

// Scraper decides which names a request for /metrics gets to see.
type Scraper struct{ SeesTopic, SeesGroup func(name string) bool }

// scraperOf shows a client what it may describe. /metrics is open until ACLs are enforced, also where everything else needs
// authentication. There, a client without credentials sees no names.
func (a *access) scraperOf(q *http.Request) Scraper {
	client, stranger := clientOf(q), a.isStranger(q)
	sees := func(f rights.Filter) func(string) bool {
		return func(name string) bool { return !stranger && f.Shows(a.authority, client, name) }
	}
	return Scraper{SeesTopic: sees(rights.ListedTopic), SeesGroup: sees(rights.GroupDetails)}
}

func (a *access) metrics(o Options) http.Handler {
	options := promhttp.HandlerOpts{ErrorLog: stdlog.New(complaints{o.Log}, "", 0)}
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		gather := func() ([]*dto.MetricFamily, error) { // prometheus.Gatherers would check and sort all series a second time
			all, err := o.Metrics.Gather()
			if err != nil || o.NamedMetrics == nil {
				return all, err
			}
			named, err := o.NamedMetrics(a.scraperOf(q))
			return append(all, named...), err
		}
		promhttp.HandlerFor(prometheus.GathererFunc(gather), options).ServeHTTP(w, q)
	})
}
