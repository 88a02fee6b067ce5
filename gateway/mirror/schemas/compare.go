package schemas

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

const advice = "consumers of the copies must use the source's schema registry"

// Uncopied returns the warnings for a link or an import that copies records without the source's registry.
func Uncopied(ctx context.Context, source, here *Registry) (warnings []string, _ error) {
	if err := source.Read(ctx); err != nil {
		return nil, fmt.Errorf("the source: %w", err)
	}
	theirs := source.Catalog.All()
	if len(theirs) == 0 {
		return nil, nil
	}
	if err := here.Read(ctx); err != nil {
		return nil, fmt.Errorf("this cluster: %w", err)
	}
	missing, conflicting := here.Catalog.Compare(source.Catalog, theirs)
	if len(conflicting) > 0 {
		warnings = append(warnings, DescribeConflicts(conflicting))
	}
	if len(missing) > 0 {
		warnings = append(warnings, fmt.Sprintf("the source's schemas are not copied, and this cluster lacks %s: %s",
			ListIDs(missing), advice))
	}
	return warnings, nil
}

// Conflicting reads both registries for Conflicts. Without schemas here, it does not read the source.
func Conflicting(ctx context.Context, source, here *Registry, topics func(string) bool) (ids []int, _ error) {
	if err := here.Read(ctx); err != nil {
		return nil, fmt.Errorf("this cluster: %w", err)
	}
	if len(here.Catalog.All()) == 0 {
		return nil, nil
	}
	if err := source.Read(ctx); err != nil {
		return nil, fmt.Errorf("the source: %w", err)
	}
	return Conflicts(source.Catalog, here.Catalog, topics), nil
}

// Conflicts returns the ids that stand for other schemas here, and that the records of some topics may have. It leaves out the subjects
// that are named after other topics. If the source has no such schemas, here may be nil.
func Conflicts(source, here *catalog.Catalog, topics func(string) bool) []int {
	used := slices.DeleteFunc(source.All(), func(v *catalog.Version) bool {
		named := subjectOfTopic.FindStringSubmatch(v.Subject)
		return named != nil && !topics(named[1])
	})
	if len(used) == 0 {
		return nil
	}
	_, ids := here.Compare(source, used)
	return ids
}

// subjectOfTopic matches the subject of a topic's keys or values, in any context.
var subjectOfTopic = lazyregexp.New(`([^:]+)-(?:key|value)$`)

// DescribeConflicts names the ids that stand for other schemas here.
func DescribeConflicts(ids []int) string {
	return fmt.Sprintf("this cluster has other schemas than the source under %s, and would DECODE SUCH RECORDS WRONGLY: %s", ListIDs(ids),
		advice)
}

// Unchecked returns the warning for an error of Uncopied.
func Unchecked(err error) string {
	return fmt.Sprintf("schemas are not copied, and if the source has any, their ids may stand for others here: %v", err)
}

// ListIDs names the first few ids, and the number of the others.
func ListIDs[ID any](ids []ID) string {
	const few = 10
	var names []string
	for _, id := range ids[:min(len(ids), few)] {
		names = append(names, fmt.Sprint(id))
	}
	switch list := strings.Join(names, ", "); {
	case len(ids) == 1:
		return "the id " + list
	case len(ids) > few:
		return fmt.Sprintf("the ids %s and %d more", list, len(ids)-few)
	default:
		return "the ids " + list
	}
}
