package schemas

import (
	"context"
	"fmt"
	"strings"
)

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
	const advice = "consumers of the copies must use the source's schema registry"
	missing, conflicting := here.Catalog.Compare(source.Catalog, theirs)
	if len(conflicting) > 0 {
		warnings = append(warnings, fmt.Sprintf("this cluster has other schemas than the source under %s, and would DECODE SUCH RECORDS "+
			"WRONGLY: %s", ListIDs(conflicting), advice))
	}
	if len(missing) > 0 {
		warnings = append(warnings, fmt.Sprintf("the source's schemas are not copied, and this cluster lacks %s: %s",
			ListIDs(missing), advice))
	}
	return warnings, nil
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
