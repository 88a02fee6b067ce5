package registry

import (
	"context"
	"encoding/json"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// ReadPage responds to model.SchemasTag with subjects that the client could read over HTTP. It may wait for the topic's leader.
func (s *Store) ReadPage(a *auth.Authority, client *auth.Client, cursor []byte) []byte {
	var at catalog.Cursor
	var page catalog.Page
	err := json.Unmarshal(cursor, &at)
	if err == nil {
		err = s.current(context.Background(), func(c *catalog.Catalog) error {
			sees := func(subject string) bool { return rights.ReadSubject.Shows(a, client, catalog.WithoutContext(subject)) }
			page = c.PageAfter(at, sees)
			return nil
		})
	}
	if err != nil {
		page.Error = err.Error()
	}
	text, _ := json.Marshal(page) // it has only strings, numbers, and JSON that was decoded
	return text
}
