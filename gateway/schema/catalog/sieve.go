package catalog

import (
	"encoding/binary"
	"sync"
	"weak"
)

const (
	// fewVersions is the number of versions up to which comparing with each is as fast as a Sieve.
	fewVersions = 32
	// sieveLists is the number of lists at which a Sieve forgets all.
	sieveLists = 1024
)

// Sieve spares a new schema the comparison with each version of its subject. It remembers the identities of the subject's oldest versions,
// as far as all of them have been identified. It is safe for concurrent use, and the zero value is ready.
type Sieve struct {
	mu    sync.Mutex
	lists map[sieveKey]*sieved
}

type sieveKey struct {
	subject string
	by      Likeness
}

// sieved has the beginnings of the digests of a list's first count versions. No element of a list ever changes, so the address of the
// first one identifies them all.
type sieved struct {
	first   weak.Pointer[*Version]
	count   int
	digests map[uint64]struct{}
}

// Unlike returns how many versions at the beginning of a list from Catalog.Versions are known to differ from v.
func (s *Sieve) Unlike(versions []*Version, v *Version, by Likeness) int {
	wanted := v.identities[by].Load()
	if len(versions) <= fewVersions || wanted == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.find(sieveKey{versions[0].Subject, by}, weak.Make(&versions[0]))
	for ; list.count < len(versions) && versions[list.count].Identified(by); list.count++ {
		list.digests[versions[list.count].identities[by].Load().beginning()] = struct{}{}
	}
	if _, has := list.digests[wanted.beginning()]; has {
		return 0
	}
	return min(list.count, len(versions))
}

func (s *Sieve) find(key sieveKey, first weak.Pointer[*Version]) *sieved {
	if list := s.lists[key]; list != nil && list.first == first {
		return list
	}
	if s.lists == nil || len(s.lists) >= sieveLists {
		s.lists = map[sieveKey]*sieved{}
	}
	s.lists[key] = &sieved{first: first, digests: map[uint64]struct{}{}}
	return s.lists[key]
}

func (d *digest) beginning() uint64 { return binary.BigEndian.Uint64(d[:]) }
