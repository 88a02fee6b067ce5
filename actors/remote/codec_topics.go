package remote

import "github.com/troupe/troupe/actors/msg"

// topicRequests describes the requests of actors/msg/controller.go.
func topicRequests() []codec {
	return []codec{
		newCodec("AdvanceLogStart", 1, toPartition, func(q *msg.AdvanceLogStart) int64 { return q.LogStart },
			func(q *msg.AdvanceLogStart, logStart int64) error {
				q.LogStart = logStart
				return nil
			}),
		newCodec("CreateTopics", 1, toController, createdTopics, setCreatedTopics),
		newCodec("DeleteTopics", 1, toController, deletedTopics, setDeletedTopics),
		newCodec("CreatePartitions", 1, toController, createPartitionsErrors, setCreatePartitionsErrors),
		newCodec("AlterConfigs", 1, toController, alterConfigsErrors, setAlterConfigsErrors),
		newCodec("AllocateProducerIDs", 1, toController, producerIDs, setProducerIDs),
		newCodec("ForkPartition", 1, toPartition, forkedPartitionOf, setForkedPartition),
		newCodec("SurveyPartition", 1, toPartition, surveyedPartitionOf, setSurveyedPartition),
		newCodec("FindKey", 1, toPartition, func(q *msg.FindKey) int64 { return q.Offset }, func(q *msg.FindKey, offset int64) error {
			q.Offset = offset
			return nil
		}),
	}
}

// surveyedPartition is the answer to msg.SurveyPartition.
type surveyedPartition struct {
	Position msg.Position `json:"position"`
	Findings msg.Findings `json:"findings"`
}

func surveyedPartitionOf(q *msg.SurveyPartition) surveyedPartition {
	return surveyedPartition{q.Position, q.Findings}
}

func setSurveyedPartition(q *msg.SurveyPartition, a surveyedPartition) error {
	q.Position, q.Findings = a.Position, a.Findings
	return nil
}

// forkedPartition is the answer to msg.ForkPartition.
type forkedPartition struct {
	Point *msg.ForkPoint `json:"point"`
	Last  uint64         `json:"last"`
	Term  uint64         `json:"term"`
}

func forkedPartitionOf(q *msg.ForkPartition) forkedPartition {
	return forkedPartition{q.Point, q.Last, q.Term}
}

func setForkedPartition(q *msg.ForkPartition, a forkedPartition) error {
	q.Point, q.Last, q.Term = a.Point, a.Last, a.Term
	return nil
}

// createdTopic is the answer to one msg.NewTopic.
type createdTopic struct {
	ID                msg.TopicID `json:"id"`
	Partitions        int32       `json:"partitions"`
	ReplicationFactor int16       `json:"replicationFactor"`
	Fault             *wireError  `json:"fault,omitempty"`
}

func createdTopics(q *msg.CreateTopics) []createdTopic {
	answers := make([]createdTopic, len(q.Topics))
	for i, t := range q.Topics {
		answers[i] = createdTopic{t.ID, t.Partitions, t.ReplicationFactor, toWireError(t.Err)}
	}
	return answers
}

func setCreatedTopics(q *msg.CreateTopics, answers []createdTopic) error {
	return setEach(q.Topics, answers, func(t *msg.NewTopic, a createdTopic) {
		t.ID, t.Partitions, t.ReplicationFactor, t.Err = a.ID, a.Partitions, a.ReplicationFactor, a.Fault.err()
	})
}

// deletedTopic is the answer to one msg.DeletedTopic.
type deletedTopic struct {
	Name  string      `json:"name"`
	ID    msg.TopicID `json:"id"`
	Fault *wireError  `json:"fault,omitempty"`
}

func deletedTopics(q *msg.DeleteTopics) []deletedTopic {
	answers := make([]deletedTopic, len(q.Topics))
	for i, t := range q.Topics {
		answers[i] = deletedTopic{t.Name, t.ID, toWireError(t.Err)}
	}
	return answers
}

func setDeletedTopics(q *msg.DeleteTopics, answers []deletedTopic) error {
	return setEach(q.Topics, answers, func(t *msg.DeletedTopic, a deletedTopic) {
		t.Name, t.ID, t.Err = a.Name, a.ID, a.Fault.err()
	})
}

func createPartitionsErrors(q *msg.CreatePartitions) []*wireError {
	answers := make([]*wireError, len(q.Topics))
	for i, t := range q.Topics {
		answers[i] = toWireError(t.Err)
	}
	return answers
}

func setCreatePartitionsErrors(q *msg.CreatePartitions, answers []*wireError) error {
	return setEach(q.Topics, answers, func(t *msg.ExpandedTopic, a *wireError) { t.Err = a.err() })
}

func alterConfigsErrors(q *msg.AlterConfigs) []*wireError {
	answers := make([]*wireError, len(q.Resources))
	for i, r := range q.Resources {
		answers[i] = toWireError(r.Err)
	}
	return answers
}

func setAlterConfigsErrors(q *msg.AlterConfigs, answers []*wireError) error {
	return setEach(q.Resources, answers, func(r *msg.AlteredResource, a *wireError) { r.Err = a.err() })
}

// producerIDBlock is the answer to msg.AllocateProducerIDs.
type producerIDBlock struct {
	First int64 `json:"first"`
	Count int64 `json:"count"`
}

func producerIDs(q *msg.AllocateProducerIDs) producerIDBlock {
	return producerIDBlock{q.First, q.Count}
}

func setProducerIDs(q *msg.AllocateProducerIDs, a producerIDBlock) error {
	q.First, q.Count = a.First, a.Count
	return nil
}
