package registry

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/lazyregexp"
)

var (
	ruleName = lazyregexp.New(`^[\pL_][\pL\p{Nd}_-]*$`)
	// The modes of rules. The last one of each list has two directions, and can have an action for each.
	migrationModes = []string{"UPGRADE", "DOWNGRADE", "UPDOWN"}
	recordModes    = []string{"WRITE", "READ", defaultRuleMode}
)

const (
	defaultRuleMode = "WRITEREAD"
	maxRuleName     = 64
)

// checkRuleSets rejects rules that Confluent's registry rejects. Serializers would skip them, or fail on them.
func (w *work) checkRuleSets(sets ...json.RawMessage) error {
	defer w.memory.ReleaseTo(w.memory.Used())
	for _, raw := range sets {
		set, err := w.decodePart(raw)
		if err != nil {
			return err
		}
		if err := checkRuleSet(set); err != nil {
			return err
		}
	}
	return nil
}

func checkRuleSet(set map[string]any) error {
	names := map[string]bool{}
	for _, kind := range []string{"migrationRules", "domainRules", "encodingRules"} {
		modes := recordModes
		if kind == "migrationRules" {
			modes = migrationModes
		}
		rules, _ := set[kind].([]any)
		for _, item := range rules {
			rule, _ := item.(map[string]any)
			name, mode := textOf(rule["name"]), cmp.Or(textOf(rule["mode"]), defaultRuleMode)
			switch {
			case utf8.RuneCountInString(name) > maxRuleName || !ruleName.MatchString(name):
				return fail(invalidRuleSet, "invalid name of a rule: got %.80q, want at most %d letters, digits, _ and -, "+
					"beginning with a letter or _", name, maxRuleName)
			case names[name]:
				return fail(invalidRuleSet, "two rules have the name %q: rename one", name)
			case rule["type"] == nil:
				return fail(invalidRuleSet, "the rule %q has no type: add one, such as CEL or ENCRYPT", name)
			case !slices.Contains(modes, mode):
				return fail(invalidRuleSet, "invalid mode of the rule %q in %s: got %.40q, want one of %v", name, kind, mode, modes)
			case mode != modes[len(modes)-1] && strings.Contains(textOf(rule["onSuccess"])+textOf(rule["onFailure"]), ","):
				return fail(invalidRuleSet, "the rule %q has two actions, and the mode %s has only one direction: keep one", name, mode)
			}
			names[name] = true
		}
	}
	return nil
}
