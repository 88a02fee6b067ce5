package importer

import (
	"context"
	"encoding/json"
)

// A failover can't read the source's registry, so a link keeps in its ledger which ids stood for other schemas here when it last could.
const schemaConflictsKind = "schema conflicts"

// SchemaConflicts returns what NoteSchemaConflicts has stored.
func (s *Standby) SchemaConflicts(ctx context.Context) (ids []int, _ error) {
	entries, err := s.i.ledger.below(ctx, rulePrefix(schemaConflictsKind, s.i.sourceCluster))
	if text := entries[s.i.Link.Name]; err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &ids)
	}
	return ids, err
}

// NoteSchemaConflicts replaces the link's conflicting ids. It creates no ledger for a link that has never had any.
func (s *Standby) NoteSchemaConflicts(ctx context.Context, ids []int) error {
	var text []byte
	if len(ids) > 0 {
		text, _ = json.Marshal(ids) // numbers always encode
	}
	prefix := rulePrefix(schemaConflictsKind, s.i.sourceCluster)
	entries, err := s.i.ledger.below(ctx, prefix)
	if err != nil || entries[s.i.Link.Name] == string(text) {
		return err
	}
	return s.i.ledger.store(ctx, map[string]string{prefix + s.i.Link.Name: string(text)})
}
