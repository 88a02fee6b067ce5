package importer

import "context"

// Members that a group of the source has here are a test, or the application itself, which has moved here because the source is lost. To
// tell these apart without the source, a link keeps in its ledger which groups had members here when it last read the source's offsets.
const testKind = "tests"

func (i *Importer) testPrefix() string {
	return rulePrefix(testKind, i.sourceCluster) + i.Link.Name + " "
}

// noteTests takes the offsets of all groups of the source.
func (i *Importer) noteTests(ctx context.Context, all []Committed) error {
	if i.Link == nil || i.Link.Prefix != "" {
		return nil
	}
	prefix, changes, busy := i.testPrefix(), map[string]string{}, map[string]bool{}
	noted, err := i.ledger.below(ctx, prefix)
	if err != nil {
		return err
	}
	for _, c := range all {
		busy[c.Group] = c.busy
		if c.busy && noted[c.Group] == "" {
			changes[prefix+c.Group] = "running"
		}
	}
	for group := range noted {
		if !busy[group] {
			changes[prefix+group] = ""
		}
	}
	return i.ledger.store(ctx, changes)
}

// Tests returns the groups that had members here while the source still worked.
func (s *Standby) Tests(ctx context.Context) ([]string, error) {
	noted, err := s.i.ledger.below(ctx, s.i.testPrefix())
	return sortedKeys(noted), err
}
