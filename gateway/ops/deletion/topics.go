package deletion

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
)

// Result is the outcome of Topics.
type Result struct {
	Topics kadm.DeleteTopicResponses
	// Loss says what was lost with the schema registry's topic. It is empty unless that was deleted.
	Loss string
	// Warning is set if new schemas may get the ids of the lost ones.
	Warning string
}

// Topics deletes topics. admin must use cl. A failure to raise the lowest schema id does not prevent the deletion.
func Topics(ctx context.Context, cl *kgo.Client, admin *kadm.Client, names ...string) (r Result, err error) {
	if !slices.Contains(names, msg.SchemasTopic) {
		r.Topics, err = admin.DeleteTopics(ctx, names...)
		return r, err
	}
	ids := &schemaIDs{cl: cl, admin: admin}
	unraised := ids.raise(ctx)
	if r.Topics, err = admin.DeleteTopics(ctx, names...); err != nil {
		return r, err
	}
	if rejection := r.Topics[msg.SchemasTopic].Err; rejection != nil {
		if errors.Is(rejection, kerr.PolicyViolation) || errors.Is(rejection, kerr.TopicAuthorizationFailed) {
			ids.revert(ctx) // after other errors, the topic may be gone
		}
		return r, nil
	}
	r.Loss = "all schemas were deleted with " + msg.SchemasTopic + ", so the records that use them can't be decoded"
	if unraised != nil {
		r.Warning = fmt.Sprintf("new schemas may get the ids of deleted ones, and old records would then decode wrongly; before any is "+
			"registered, %s: %v", ids.remedy(), unraised)
		return r, nil
	}
	r.Loss += fmt.Sprintf("; new schemas get ids from %d on", ids.first)
	return r, nil
}
