package metadata

import (
	"cmp"
	"errors"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// SetBackLevel is the feature level from which on a failover records its time, and group coordinators set offsets back for it.
const SetBackLevel = 13

// LinkSet creates or replaces a link. It is written for AlterLink.
type LinkSet struct{ msg.ClusterLink }

// LinkDeleted deletes a link. It is written for AlterLink.
type LinkDeleted struct {
	Name string `json:"name"`
}

// WithoutCredentials returns the value of any record for showing it, without the credentials of a link.
func WithoutCredentials(r record.Record) []byte {
	if string(r.Key) != "LinkSet" {
		return r.Value
	}
	change, err := Decode(r)
	if err != nil {
		return []byte("(not shown, as it may hold credentials)")
	}
	link := change.(LinkSet)
	link.Credentials = msg.LinkCredentials{}
	return Encode(link).Value
}

// Links lists the links to other clusters by name.
func (i *Image) Links() []*msg.ClusterLink { return i.links }

// Link finds a link by its name.
func (i *Image) Link(name string) (*msg.ClusterLink, bool) {
	at, ok := i.linkAt(name)
	if !ok {
		return nil, false
	}
	return i.links[at], true
}

func (i *Image) linkAt(name string) (int, bool) {
	return slices.BinarySearchFunc(i.links, name, func(l *msg.ClusterLink, name string) int { return cmp.Compare(l.Name, name) })
}

func (r LinkSet) apply(d *Draft) error {
	if r.Name == "" {
		return errors.New("a link is set without a name")
	}
	links := slices.Clone(d.next.links)
	if at, exists := d.next.linkAt(r.Name); exists {
		links[at] = &r.ClusterLink
	} else {
		links = slices.Insert(links, at, &r.ClusterLink)
	}
	d.next.links = links
	return nil
}

func (r LinkDeleted) apply(d *Draft) error {
	d.next.links = slices.DeleteFunc(slices.Clone(d.next.links), func(l *msg.ClusterLink) bool { return l.Name == r.Name })
	return nil
}
