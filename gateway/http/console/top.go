package console

import (
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/top"
)

var topRoutes = []route{{"GET top", showTop}}

func showTop(q *request) (any, error) {
	if err := q.require(rights.InspectCluster, ""); err != nil {
		return nil, err
	}
	parameters, err := q.query("sort", "rows")
	if err != nil {
		return nil, err
	}
	return top.Gather(q.Context(), q.console.o.Admin(), parameters)
}
