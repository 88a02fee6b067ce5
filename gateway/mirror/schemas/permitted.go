package schemas

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

var errNoPages = msg.Errorf(kerr.UnsupportedVersion, "the broker lists no subjects: only Troupe does")

// ReadPermitted returns the whole registry. If its topic is denied or too large, it returns the subjects that the client may read, without
// the versions that refer to others.
func (r *Registry) ReadPermitted(ctx context.Context) (_ *catalog.Catalog, whole bool, _ error) {
	ofTopic := r.Read(ctx)
	if !IsDenied(ofTopic) && !errors.Is(ofTopic, errTooLarge) {
		return r.Catalog, true, ofTopic
	}
	r.forget()
	var all []*catalog.Version
	for at, size := new(catalog.Cursor), 0; at != nil; {
		var page catalog.Page
		err := r.retry(ctx, "listing the subjects in", func(ctx context.Context) (err error) {
			page, err = r.readPage(ctx, at)
			return err
		})
		if errors.Is(err, errNoPages) {
			return nil, false, ofTopic
		} else if err != nil {
			return nil, false, err
		}
		for _, v := range page.Versions {
			size += v.Memory()
		}
		if size > maxRegistryBytes {
			return nil, false, fmt.Errorf("reading the registry: %w", errTooLarge)
		}
		all, at, r.highestID, r.ambiguous = append(all, page.Versions...), page.Next, page.HighestID, page.Ambiguous
	}
	r.listed = all
	permitted := catalog.Of(all)
	permitted.DropUnresolved()
	return permitted, false, nil
}

// MayHide reports whether a subject that ReadPermitted has left out can have an id.
func (r *Registry) MayHide(id schemaid.ID) bool {
	return r.highestID == nil || *r.highestID > 0 && id.Number <= *r.highestID
}

// MayHideAnother reports whether a subject that ReadPermitted has left out can have another schema under an id that it has returned.
func (r *Registry) MayHideAnother(id int) bool {
	return r.highestID == nil || slices.Contains(r.ambiguous, id)
}

// ListedIDs returns the ids that ReadPermitted has seen under a subject in any context, including those of versions that it has left out.
func (r *Registry) ListedIDs(subject string) (ids []schemaid.ID) {
	for _, v := range r.listed {
		if catalog.WithoutContext(v.Subject) == subject {
			ids = append(ids, schemaid.ID{Number: v.ID})
		}
	}
	return ids
}

func (r *Registry) readPage(ctx context.Context, at *catalog.Cursor) (page catalog.Page, _ error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	cursor, _ := json.Marshal(at) // a string and a number can't fail
	q.UnknownTags.Set(model.SchemasTag, cursor)
	node, err := r.anyNode(ctx) // the client would split the request by its resources, and drop the tag
	if err != nil {
		return page, err
	}
	response, err := q.RequestWith(ctx, r.Client.Broker(node))
	if err != nil {
		return page, err
	}
	err = errNoPages
	response.UnknownTags.Each(func(tag uint32, text []byte) {
		if tag == model.SchemasTag {
			err = json.Unmarshal(text, &page)
		}
	})
	if page.Error != "" {
		err = errors.New(page.Error)
	}
	return page, err
}
