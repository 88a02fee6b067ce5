package catalog

import (
	"slices"

	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// pageBytes is the size from which a Page takes no more versions.
const pageBytes = 1 << 20

// Cursor is the last version that a reader has. The zero value precedes all.
type Cursor struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Page is a part of a catalog, on its way to a client.
type Page struct {
	Versions []*Version `json:"versions"`
	// Next is nil after the last page.
	Next *Cursor `json:"next,omitempty"`
	// HighestID is that of all subjects, hidden ones included. Only the last page has it, and none from an older node.
	HighestID *int `json:"highest_id,omitempty"`
	// Ambiguous are the ids of the reader's subjects for which contexts have different schemas, in any subject. They come with HighestID.
	Ambiguous []int `json:"ambiguous,omitempty"`
	// Error is why there are no versions.
	Error string `json:"error,omitempty"`
}

// PageAfter returns the next versions of the subjects that a reader sees, soft-deleted ones included.
func (c *Catalog) PageAfter(at Cursor, sees func(subject string) bool) (page Page) {
	size := 0
	for _, subject := range c.Subjects() {
		if subject < at.Subject || !sees(subject) {
			continue
		}
		for _, v := range c.Versions(subject, true) {
			if subject == at.Subject && v.Version <= at.Version {
				continue
			}
			page.Versions = append(page.Versions, v)
			if size += v.Size(); size >= pageBytes {
				page.Next = &Cursor{subject, v.Version}
				return page
			}
		}
	}
	page.HighestID = new(0)
	for key := range c.byID {
		*page.HighestID = max(*page.HighestID, key.id)
	}
	page.Ambiguous = c.ambiguousIDs(sees)
	return page
}

func (c *Catalog) ambiguousIDs(sees func(subject string) bool) (ids []int) {
	first, differs := map[int]schemaid.GUID{}, map[int]bool{}
	for key, versions := range c.byID {
		for v := range versions {
			if guid, known := first[key.id]; !known {
				first[key.id] = v.GUID
			} else if guid != v.GUID {
				differs[key.id] = true
			}
		}
	}
	for key, versions := range c.byID {
		for v := range versions {
			if differs[key.id] && sees(v.Subject) {
				ids, differs[key.id] = append(ids, key.id), false
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// DropUnresolved removes the versions that refer, directly or not, to one that the catalog lacks.
func (c *Catalog) DropUnresolved() {
	for dropped := true; dropped; {
		dropped = false
		for _, v := range c.All() {
			for _, r := range v.References {
				if c.Resolve(v, r) == nil {
					c.drop(v.Subject, v.Version)
					dropped = true
				}
			}
		}
	}
}
