package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

func backupOf(t *testing.T, records ...record.Record) (_ *Backup, dir string) {
	b := &Backup{Topic: "pay", Partitions: make([]Partition, 1)}
	w := &backupWriter{dir: t.TempDir(), p: &b.Partitions[0]}
	if err := errors.Join(w.write(record.Build(records, time.Now())), w.finish()); err != nil {
		t.Fatal(err)
	}
	return b, w.dir
}

func TestSchemasAreFoundInValuesAndHeadersAndNotInNumbers(t *testing.T) {
	var versions []*catalog.Version
	for id := 1; id <= 4; id++ {
		versions = append(versions, &catalog.Version{Subject: fmt.Sprint(id), Version: 1, ID: id, Schema: fmt.Sprint(id)})
	}
	registry := catalog.Of(versions)
	guid := registry.Version("3", 1).GUID
	b, dir := backupOf(t, record.Record{Key: binary.BigEndian.AppendUint64(nil, 4<<24), Value: schemaid.Prefix(1)},
		record.Record{Value: []byte("x"), Headers: []record.Header{{Key: schemaid.ValueHeader, Value: schemaid.Prefix(2)}}},
		record.Record{Value: []byte("x"), Headers: []record.Header{{Key: schemaid.ValueHeader, Value: append([]byte{1}, guid[:]...)}}})
	s, err := b.findSchemas(dir, registry)
	if got, want := fmt.Sprint(s.IDs, s.GUIDs, s.Missing, len(s.Versions), err), fmt.Sprintf("[1 2] [%s] [4] 3 <nil>", guid); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRestoreOfAnEarlierReleasesBackupWarnsOnlyIfRecordsNameSchemas(t *testing.T) {
	for value, want := range map[string]bool{"text": false, string(schemaid.Prefix(7)): true} {
		var said strings.Builder
		r := &restoring{}
		r.backup, r.Dir = backupOf(t, record.Record{Value: []byte(value)})
		r.Says, r.SkipSchemas = &said, true
		s, err := r.backup.findSchemas(r.Dir, catalog.New())
		err = errors.Join(err, r.checkMissingSchemas(catalog.New(), s.Missing))
		if err != nil || strings.Contains(said.String(), "warning") != want {
			t.Errorf("%q: got %q, %v, want a warning: %t", value, &said, err, want)
		}
	}
}
