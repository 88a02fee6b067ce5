//troupe:norace

package revenue_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/demo/revenue"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func TestOrdersAreSummedByTheCustomersCountryAndByMinute(t *testing.T) {
	orders := serde.Topic[string, revenue.Order]{Name: "orders", Key: serde.String(), Value: serde.JSON[revenue.Order]()}
	d, err := streams.NewDriver(revenue.Topology(orders))
	if err != nil {
		t.Fatal(err)
	}
	lives := func(name, country string, second int64) error {
		return streams.Send(d, revenue.Customers, name, revenue.Customer{Country: country}, time.Unix(second, 0))
	}
	buys := func(name string, cents, second int64) error {
		return streams.Send(d, orders, name, revenue.Order{Cents: cents}, time.Unix(second, 0))
	}
	err = errors.Join(lives("ada", "GB", 0), lives("gus", "GB", 0), buys("ada", 100, 1), buys("gus", 20, 2), buys("stranger", 7, 3),
		lives("gus", "NO", 4), buys("gus", 3, 5), buys("ada", 400, 60), buys("ada", 5, 59))
	results, readErr := streams.Output(d, revenue.Results)
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range results {
		got = append(got, fmt.Sprint(r.Key, " ", r.Value))
	}
	want := []string{"GB 1970-01-01T00:00Z {1 100}", "GB 1970-01-01T00:00Z {2 120}", "NO 1970-01-01T00:00Z {1 3}",
		"GB 1970-01-01T00:01Z {1 400}", "GB 1970-01-01T00:00Z {3 125}"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
