package member

// A client that has timed out and keeps its inbox stays one response behind: each of its pulls acknowledges deliveries that the previous
// one has rewound. Such a late acknowledgement counts, or the client would get the same records for ever. It counts only for the response
// that it names, since the client may have missed those before.

// maxRewound is how many responses a client can be behind.
const maxRewound = 8

// rewound is what one response had delivered of a partition.
type rewound struct {
	// last is the number of the last of these deliveries, and responseEnd that of the last one of any partition.
	last, responseEnd int64
	offset, next      int64
}

// rememberRewound is called before the unacknowledged deliveries are rewound.
func (m *Member) rememberRewound() {
	if len(m.unacknowledged) == 0 || m.settings.Managed || m.settings.Proxied {
		return
	}
	for i := range m.unacknowledged {
		s := &m.unacknowledged[i]
		p := s.partition
		if p == nil {
			continue
		}
		if n := len(p.rewound); n == 0 || p.rewound[n-1].responseEnd != m.last {
			p.rewound = append(p.rewound[max(0, n+1-maxRewound):], rewound{responseEnd: m.last, offset: s.offset})
		}
		r := &p.rewound[len(p.rewound)-1]
		r.last, r.next = s.number, s.next
	}
	m.last++ // a client may acknowledge the number in the next status, which must not be that of a lost delivery
}

// acknowledgeRewound applies a late acknowledgement. restart means that a pull or push begins, which continues after those deliveries.
func (m *Member) acknowledgeRewound(after int64, restart bool) {
	for _, p := range m.partitions {
		for _, r := range p.rewound {
			if after < r.last || after > r.responseEnd {
				continue
			}
			p.done = max(p.done, r.next)
			if restart && r.offset <= p.position && p.position < r.next {
				m.forgetFetch(p)
				p.position = r.next
			}
		}
	}
}
