package payload

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/broker/model"
)

func TestUnknownMemberIsAnErrorOnlyInPlaceOfTheMainOne(t *testing.T) {
	for _, c := range []struct {
		request    any
		text, want string
	}{
		{&model.Names{}, `{"timeout_ms":1,"topics":["t"]}`, `"topics", want names`},
		{&model.Names{}, `{"note":1,"Names":["t"]}`, "<nil>"},
		{&model.Names{}, `{"note":1,"names":[]}`, "<nil>"},
		{&model.Names{}, `{"note":1,"NAMES":null}`, "<nil>"},
		{&model.Names{}, `{"timeout_ms":1}`, "<nil>"},
		{&model.Names{}, `null`, "<nil>"},
		{&model.NewTopics{}, ` {"name":"t"}`, `"name", want topics`},
		{&model.NewTopics{}, `{"topics":[{"name":"t","note":1}]}`, "<nil>"},
		{&model.AlteredTopics{}, `{"topic":"t","set":{"a":"b"}}`, `"topic", want topics`},
		{&model.AlteredTopics{}, `{"topics":[{"name":"t","set":{}},{"name":"u","configs":{"a":"b"}}]}`, `"configs", want set or delete`},
		{&model.AlteredTopics{}, `{"note":1,"topics":[{"name":"t"},null,{"name":"u","note":1,"delete":["a"]}]}`, "<nil>"},
		{&model.CommitRequest{}, `{"member":"m","offset":3}`, `"offset", want offsets or after`},
		{&model.CommitRequest{}, `{"member":"m","note":1,"after":null}`, "<nil>"},
		{&model.CommitRequest{}, `{"member":"m","member_epoch":1}`, "<nil>"},
		{&model.NewTopics{}, `{"topics":[{"name":"t"}],"validateOnly":true}`, `"validateOnly", want validate_only`},
		{&model.NewTopics{}, `{"topics":[{"name":"t"}],"validateOnly":false,"if_not_exists":true}`, "<nil>"},
		{&model.AlteredTopics{}, `{"topics":[],"validate-only":true}`, `"validate-only", want validate_only`},
		{&model.EndedTransaction{}, `{"transactional_id":"x","comit":true}`, `"comit", want commit`},
		{&model.EndedTransaction{}, `{"transactional_id":"x","complete":true,"commit":false}`, "<nil>"},
		{&model.EndedTransaction{}, `{"transactional_id":"x","abort":true}`, "<nil>"},
		{&model.FetchRequest{}, `{"offset":0,"isolation_level":"read_uncommitted"}`, `"isolation_level", want isolation`},
		{&model.FetchRequest{}, `{"offset":0,"isolation_level":"read_committed","waitMs":5}`, "<nil>"},
		{&model.PullRequest{}, `{"auto.offset.reset":"latest"}`, `"auto.offset.reset", want reset`},
		{&model.PullRequest{}, `{"auto.offset.reset":"latest","reset":"latest"}`, "<nil>"},
		{&model.PushRequest{}, `{"autoCommit":true}`, `"autoCommit", want auto_commit`},
		{&model.CommitRequest{}, `{"offsets":[],"transactional_id":"x","producer_id":4}`, `"producer_id", want transaction`},
		{&model.CommitRequest{}, `{"offsets":[],"transactional_id":"x"}`, "<nil>"},
		{&model.NewTopics{}, `{"topics":[{"name":"t","config":{"retention.ms":"-1"}}]}`, `"config", want configs`},
		{&model.PullRequest{}, `{"outOfRange":"none"}`, `"outOfRange", want out_of_range`},
		{&model.FetchRequest{}, `{"offset":0,"key":"ann"}`, `"key" would have no effect`},
		{&model.FetchRequest{}, `{"offset":0,"key":null,"group":"","auto_commit":false}`, "<nil>"},
		{&model.PullRequest{}, `{"topics":["t"],"from":"latest"}`, `"from" would have no effect`},
		{&model.PushRequest{}, `{"topics":["t"],"partition":0}`, `"partition" would have no effect`},
		{&model.Names{}, `{"names":["t"],"validate_only":true}`, `"validate_only" would have no effect`},
		{&model.DeletedRecords{}, `{"offsets":[],"validate_only":true}`, `"validate_only" would have no effect`},
		{&model.DeletedRecords{}, `{"ofsets":[]}`, `"ofsets", want offsets`},
		{&model.AlteredGroup{}, `{"group":"g","note":1}`, `unknown member "note"`},
		{&model.LeaveRequest{}, `{"member":"a","member":"\ud83d","note":null}`, "<nil>"},
		{&model.LeaveRequest{}, `{"member":"m"} {}`, "it is not JSON at byte 16"},
		{&model.LeaveRequest{}, `{"member":"m","offsets":[{}]}`, `"offsets" would have no effect`},
		{&model.SeekRequest{}, `{"offsets":[{"topic":"t"}]}`, `"offsets", want positions`},
	} {
		if got := fmt.Sprint(Decode([]byte(c.text), c.request)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got the error %s, want %s", c.text, got, c.want)
		}
	}
}

func TestEachMemberThatARuleProtectsExists(t *testing.T) {
	for request, r := range rules {
		names := append([]string{r.flag}, r.main...)
		for _, o := range r.options {
			names = append(names, o.name)
		}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == "" }) {
			if err := Decode([]byte(`{"`+name+`_":true}`), reflect.New(request).Interface()); !strings.Contains(fmt.Sprint(err), "want") {
				t.Errorf("%v with %s_: got the error %v, want one that names %[2]s", request, name, err)
			}
		}
	}
}
