package payload

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/spelling"
	"github.com/troupe/troupe/gateway/strictjson"
)

// Decode decodes a payload that has passed Check. Since clients send harmless unknown members, only those that rules lists are errors.
func Decode(text []byte, request any) error {
	return strictjson.Unmarshal(text, request, func(u strictjson.Unknown) error { return rules[u.In].judge(u) })
}

// DecodeStrictly is Decode for requests in which every unknown member is an error.
func DecodeStrictly(text []byte, request any) error {
	return strictjson.Unmarshal(text, request, rule{strict: true}.judge)
}

// rule says which unknown members of an object would give its request another result than the client means.
type rule struct {
	// strict means all.
	strict bool
	// main are the members that say what to do. Without one of them, any unknown member stands in their place.
	main []string
	// flag is false by default. Any member that is true and begins with the same three letters stands in its place.
	flag      string
	options   []option
	misplaced []misplaced
}

// option is a member whose loss changes what is read or stored. alias is the folded name of what Kafka has in its place, or "". usual is
// its default, whose loss changes nothing.
type option struct{ name, alias, usual string }

// misplaced are members that other requests take.
type misplaced struct {
	names  []string
	remedy string
}

var (
	isolation, encoding = option{"isolation", "isolationlevel", model.IsolationCommitted}, option{name: "header_encoding"}

	keyInRead     = misplaced{[]string{"key"}, "to read the record of a key, use troupe.admin.lookup"}
	dryRun        = misplaced{[]string{"validate_only"}, "this request has no dry run"}
	inTransaction = misplaced{[]string{"transaction"}, "only a commit can be part of a transaction"}
	lateOffsets   = misplaced{[]string{"offsets"}, "send a commit first"}

	consumer = rule{
		options: []option{isolation, encoding, {"reset", "autooffsetreset", model.FromEarliest},
			{"auto_commit", "enableautocommit", "false"}, {"out_of_range", "", model.FromEarliest}},
		misplaced: []misplaced{keyInRead, inTransaction, {[]string{"from", "offset", "time"}, "use reset, or seek"},
			{[]string{"partition", "partitions"}, "the group assigns partitions: to choose one, use a fetch"}},
	}
)

var rules = map[reflect.Type]rule{
	reflect.TypeFor[model.FetchRequest](): {options: []option{isolation, encoding}, misplaced: []misplaced{keyInRead,
		{[]string{"group", "member", "auto_commit", "out_of_range"}, "a fetch has no group: use a pull"}}},
	reflect.TypeFor[model.PullRequest](): consumer,
	reflect.TypeFor[model.PushRequest](): consumer,
	reflect.TypeFor[model.CommitRequest](): {main: []string{"offsets", "after"}, misplaced: []misplaced{dryRun},
		options: []option{{"transaction", "producerid", ""}}}, // a transactional id alone names no transaction
	reflect.TypeFor[model.SeekRequest]():      {main: []string{"positions"}, misplaced: []misplaced{dryRun, inTransaction}},
	reflect.TypeFor[model.LeaveRequest]():     {misplaced: []misplaced{lateOffsets}},
	reflect.TypeFor[model.EndedTransaction](): {flag: "commit", misplaced: []misplaced{lateOffsets}},
	reflect.TypeFor[model.Names]():            {main: []string{"names"}, misplaced: []misplaced{dryRun}},
	reflect.TypeFor[model.DeletedRecords]():   {main: []string{"offsets"}, misplaced: []misplaced{dryRun}},
	reflect.TypeFor[model.NewTopics]():        {main: []string{"topics"}, flag: "validate_only"},
	reflect.TypeFor[model.AlteredTopics]():    {main: []string{"topics"}, flag: "validate_only"},
	reflect.TypeFor[model.AlteredTopic]():     {main: []string{"set", "delete"}},
	reflect.TypeFor[model.AlteredGroup]():     {strict: true},
	reflect.TypeFor[model.NewTopic](): {options: []option{{"partitions", "numpartitions", "-1"}, {"replication_factor", "", "-1"},
		{"configs", "", "{}"}}},
}

func (r rule) judge(u strictjson.Unknown) error {
	if r.strict {
		return fmt.Errorf("got the unknown member %.40q; nothing was done", u.Name)
	}
	if !slices.Contains([]string{"null", "false", `""`, "[]"}, u.Value.Raw) {
		for _, m := range r.misplaced {
			if slices.Contains(m.names, strings.ToLower(u.Name)) {
				return fmt.Errorf("the member %q would have no effect: %s; nothing was done", u.Name, m.remedy)
			}
		}
	}
	if meant := r.meant(u); meant != "" {
		return fmt.Errorf("got the unknown member %.40q, want %s; nothing was done", u.Name, meant)
	}
	return nil
}

// meant returns the absent member in whose place an unknown one stands, or "".
func (r rule) meant(u strictjson.Unknown) string {
	folded, value := spelling.Fold(u.Name), u.Value.String()
	for _, o := range r.options {
		named := spelling.Resembles(folded, spelling.Fold(o.name)) || folded == o.alias && o.alias != ""
		if named && value != "" && value != o.usual && !u.Beside(o.name) {
			return o.name
		}
	}
	if !slices.ContainsFunc(r.main, u.Beside) && r.main != nil {
		return strings.Join(r.main, " or ")
	}
	if r.flag != "" && u.Value.Type == gjson.True && strings.HasPrefix(folded, r.flag[:3]) && !u.Beside(r.flag) {
		return r.flag
	}
	return ""
}
