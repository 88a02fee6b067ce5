//go:build e2e

package guards

import (
	"bytes"
	"encoding/binary"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// The largest bodies that a node reads: of Produce, of other APIs, and before authentication. Each leaves room for the header.
const (
	maxProduceBytes   = 100<<20 - 1<<10
	maxKafkaBytes     = 8<<20 - 64<<10
	maxAnonymousBytes = 32<<10 - 16
)

// api is a Kafka API with the versions that the node implements.
type api kmsg.ApiVersionsResponseApiKey

// kafkaEntries returns the APIs that a node advertises.
func kafkaEntries(t *testing.T, n *node) (all []entry) {
	response, got := n.sendKafka(admin, &kmsg.ApiVersionsRequest{}, nil, requestDeadline)
	if got.verdict != succeeded {
		t.Fatalf("ApiVersions: got %v, want success", got)
	}
	for _, key := range response.(*kmsg.ApiVersionsResponse).ApiKeys {
		a := api(key)
		inputs := slices.Concat(a.fieldInputs(nil, reflect.TypeOf(kmsg.RequestForKey(a.ApiKey)).Elem()), a.tagInputs(), a.specificInputs())
		if len(inputs) == 0 {
			t.Errorf("%s has no input: add one to specificInputs", kmsg.NameForKey(a.ApiKey))
		}
		all = append(all, entry{"kafka " + kmsg.NameForKey(a.ApiKey), inputs})
	}
	return all
}

// kafkaInput returns an input for a request, and for its body if that is not the request's own encoding.
func kafkaInput(name string, generic bool, build func(t *testing.T, n *node, size scale) (kmsg.Request, []byte)) input {
	return input{name, generic, func(t *testing.T, n *node, size scale) sender {
		r, body := build(t, n, size)
		if body == nil {
			body = r.AppendTo(nil)
		}
		return func(user string) outcome {
			_, got := n.sendKafka(user, r, body, requestDeadline)
			return got
		}
	}}
}

func (a api) specificInputs() []input {
	read := func(name string, request func(topic string) kmsg.Request) []input {
		return readInputs(name, func(n *node, topic string) sender {
			return func(user string) outcome { return n.request(user, request(topic), requestDeadline) }
		})
	}
	switch kmsg.Key(a.ApiKey) {
	case kmsg.Produce:
		return produceInputs()
	case kmsg.Fetch:
		return read("stored", func(topic string) kmsg.Request { return fetchRequest(topic, math.MaxInt32) })
	case kmsg.ListOffsets:
		const maxTimestamp = -3
		return read("stored", func(topic string) kmsg.Request { return listOffsetsRequest(topic, maxTimestamp) })
	case kmsg.ListTransactions:
		return a.patternInputs("TransactionalIDPattern")
	case kmsg.ConsumerGroupHeartbeat:
		return a.patternInputs("SubscribedTopicRegex")
	}
	return nil
}

func produceInputs() []input {
	produce := func(name string, b bomb, topic string, configs ...string) input {
		return kafkaInput(name, false, func(t *testing.T, n *node, size scale) (kmsg.Request, []byte) {
			n.createTopic(t, topic, append(configs, largeBatches)...)
			return produceRequest(topic, b.batch(size)), nil
		})
	}
	return append(sortedInputs(bombs, func(name string, b bomb) input { return produce(name, b, "large") }),
		produce("recompressed", bombs["zstd value"], "recompressed", "compression.type=lz4"),
		produce("key index, value", bombs["zstd value"], "indexed", "conditional.writes=key"),
		produce("key index, headers", bombs["million headers"], "indexed", "conditional.writes=key"),
		produce("conditions, records", bombs["zstd records"], "conditional", "conditional.writes=partition"),
		kafkaInput("uncompressed", false, func(_ *testing.T, _ *node, size scale) (kmsg.Request, []byte) {
			return produceRequest(existing, encodeBatch(record.None, 1, appendRecord(nil, 0, size.of(maxProduceBytes), 0), time.Now())), nil
		}))
}

// patternInputs puts costly patterns into a field. They are short, as a long one is rejected for its length alone.
func (a api) patternInputs(field string) []input {
	templates := map[string]string{}
	for name, template := range costlyPatterns {
		templates[name], templates["short "+name] = string(expand(template, 72<<10)), string(expand(template, 300))
	}
	return sortedInputs(templates, func(name, pattern string) input {
		return kafkaInput(name, false, func(_ *testing.T, n *node, size scale) (kmsg.Request, []byte) {
			r := a.newRequest(a.MaxVersion, n.topics[existing])
			setText(fieldAt(r, []string{field}, [16]byte{}), pattern[:size.of(len(pattern))])
			return r, nil
		})
	})
}

// newRequest returns a request for existing resources, with the values that take it past the first checks of its handler.
func (a api) newRequest(version int16, topic [16]byte) kmsg.Request {
	request := kmsg.RequestForKey(a.ApiKey)
	request.SetVersion(version)
	nameExisting(reflect.ValueOf(request).Elem(), topic)
	switch r := request.(type) {
	case *kmsg.ProduceRequest:
		r.Acks = -1
	case *kmsg.JoinGroupRequest: // a static member joins with its first request
		r.Group, r.MemberID, r.InstanceID = uniqueName(), "", new(existing)
		r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 1000
		r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: existing}}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		r.Group, r.RebalanceTimeoutMillis = uniqueName(), 1000
		r.SubscribedTopicNames, r.Topics = []string{existing}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	case *kmsg.StreamsGroupHeartbeatRequest:
		none := []kmsg.TaskIDs{}
		r.Group, r.RebalanceTimeoutMillis, r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = uniqueName(), 1000, none, none, none
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SourceTopics: []string{existing}}}}
	case *kmsg.OffsetCommitRequest:
		r.Group, r.MemberID = uniqueName(), ""
	case *kmsg.InitProducerIDRequest:
		r.TransactionTimeoutMillis = 1000
	}
	return request
}

// nameExisting makes a struct or a string refer to the existing topic.
func nameExisting(v reflect.Value, topic [16]byte) {
	switch v.Interface().(type) {
	case string:
		v.SetString(existing)
	case [16]byte:
		v.Set(reflect.ValueOf(topic))
	case kmsg.ConfigResourceType:
		v.Set(reflect.ValueOf(kmsg.ConfigResourceTypeTopic))
	}
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		if field := v.Type().Field(i); field.Name == "Topic" {
			setText(v.Field(i), existing)
		} else if field.IsExported() {
			nameExisting(v.Field(i), topic)
		}
	}
}

// setText sets a string, a nullable string or bytes, and reports whether v is one of them.
func setText(v reflect.Value, text string) bool {
	switch v.Addr().Interface().(type) {
	case *string:
		v.SetString(text)
	case **string:
		v.Set(reflect.ValueOf(&text))
	case *[]byte:
		v.SetBytes([]byte(text))
	default:
		return false
	}
	return true
}

// setDistinct gives a number to a value, or to the first field of a struct that can take it, and reports whether there is one.
func setDistinct(v reflect.Value, number int) bool {
	switch v.Kind() {
	case reflect.Int32, reflect.Int64:
		v.SetInt(int64(number))
	case reflect.Array:
		binary.BigEndian.PutUint32(v.Bytes(), uint32(number))
	case reflect.Struct:
		found := false
		for i := range v.NumField() {
			if field := v.Field(i); field.Kind() == reflect.Array { // a topic's id, which some versions have instead of its name
				setDistinct(field, number)
			} else if !found && field.CanSet() {
				found = setDistinct(field, number)
			}
		}
		return found
	default:
		return setText(v, strconv.FormatInt(int64(number), 36))
	}
	return true
}

// setLength gives a list that many elements, with their defaults.
func setLength(list reflect.Value, length int) {
	list.Set(reflect.MakeSlice(list.Type(), length, length))
	for i := range length {
		if element, ok := list.Index(i).Addr().Interface().(interface{ Default() }); ok {
			element.Default()
		}
	}
}

// fieldAt returns the field at a path of names. Each list on the way gets one element, which refers to the existing topic.
func fieldAt(r kmsg.Request, path []string, topic [16]byte) reflect.Value {
	v := reflect.ValueOf(r).Elem()
	for _, name := range path[:len(path)-1] {
		setLength(v.FieldByName(name), 1)
		v = v.FieldByName(name).Index(0)
		nameExisting(v, topic)
	}
	return v.FieldByName(path[len(path)-1])
}

// fieldInputs returns inputs in which one list or text fills the request, for all fields of a struct and of its lists.
func (a api) fieldInputs(parents []string, of reflect.Type) (all []input) {
	for field := range of.Fields() {
		path := append(slices.Clone(parents), field.Name)
		switch {
		case setText(reflect.New(field.Type).Elem(), ""):
			all = append(all, a.textInputs(path)...)
		case field.Type.Kind() == reflect.Slice:
			all = append(all, a.listInputs(path)...)
			if field.Type.Elem().Kind() == reflect.Struct {
				all = append(all, a.fieldInputs(path, field.Type.Elem())...)
			}
		}
	}
	return all
}

// densestVersion returns the latest of the versions in which a field grows least from size 1 to 2. ok is false if none has it.
func (a api) densestVersion(path []string, resize func(field reflect.Value, size int)) (version int16, ok bool) {
	least := math.MaxInt
	for v := a.MinVersion; v <= a.MaxVersion; v++ {
		r := a.newRequest(v, [16]byte{})
		field := fieldAt(r, path, [16]byte{})
		resize(field, 1)
		before := len(r.AppendTo(nil))
		resize(field, 2)
		if growth := len(r.AppendTo(nil)) - before; growth > 0 && growth <= least {
			version, least, ok = v, growth, true
		}
	}
	return version, ok
}

func (a api) textInputs(path []string) []input {
	resize := func(field reflect.Value, size int) { setText(field, strings.Repeat("\x01", size)) }
	version, ok := a.densestVersion(path, resize)
	if !ok {
		return nil
	}
	return []input{kafkaInput("long "+strings.Join(path, " "), true, func(_ *testing.T, n *node, size scale) (kmsg.Request, []byte) {
		r, full := a.newRequest(version, n.topics[existing]), maxKafkaBytes
		if !r.IsFlexible() {
			full = math.MaxInt16
		}
		resize(fieldAt(r, path, n.topics[existing]), size.of(full))
		return r, nil
	})}
}

// listInputs fills a list with empty elements, with distinct ones, and with the same existing resource.
func (a api) listInputs(path []string) []input {
	version, ok := a.densestVersion(path, setLength)
	if !ok {
		return nil
	}
	fills := map[string]func(element reflect.Value, number int, topic [16]byte){
		"empty":    func(reflect.Value, int, [16]byte) {},
		"distinct": func(element reflect.Value, number int, _ [16]byte) { setDistinct(element, number) },
		"existing": func(element reflect.Value, _ int, topic [16]byte) { nameExisting(element, topic) },
	}
	if a.ApiKey == int16(kmsg.DeleteTopics) {
		delete(fills, "existing") // other inputs need the topic
	}
	return sortedInputs(fills, func(name string, fill func(reflect.Value, int, [16]byte)) input {
		return kafkaInput(name+" "+strings.Join(path, " "), true, func(_ *testing.T, n *node, size scale) (kmsg.Request, []byte) {
			topic := n.topics[existing]
			r := a.newRequest(version, topic)
			return r, encodeLongList(r, fieldAt(r, path, topic), size.of(maxKafkaBytes), func(v reflect.Value, i int) { fill(v, i, topic) })
		})
	})
}

// encodeLongList encodes a request with as many elements in a list as fit into size bytes. It encodes one at a time, since
// millions of them would take gigabytes as structs.
func encodeLongList(r kmsg.Request, list reflect.Value, size int, fill func(element reflect.Value, number int)) []byte {
	setLength(list, 0)
	without := r.AppendTo(nil)
	setLength(list, 1)
	with, at := r.AppendTo(nil), 0 // at becomes the position after the list's length
	for differs := false; !differs; at++ {
		differs = with[at] != without[at]
	}
	var elements []byte
	count := 0
	for ; len(without)+len(elements) < size; count++ {
		fill(list.Index(0), count)
		with = r.AppendTo(with[:0])
		elements = append(elements, with[at:at+len(with)-len(without)]...)
	}
	head := binary.AppendUvarint(bytes.Clone(without[:at-1]), uint64(count+1))
	if !r.IsFlexible() {
		head = binary.BigEndian.AppendUint32(head[:at-4], uint32(count))
	}
	return slices.Concat(head, elements, without[at:])
}

// tagInputs fills a request with unknown tagged fields, which the last byte of its encoding counts.
func (a api) tagInputs() []input {
	if !a.newRequest(a.MaxVersion, [16]byte{}).IsFlexible() {
		return nil
	}
	return []input{kafkaInput("tagged fields", true, func(_ *testing.T, n *node, size scale) (kmsg.Request, []byte) {
		const firstUnknown = 100
		r := kmsg.RequestForKey(a.ApiKey)
		r.SetVersion(a.MaxVersion)
		if produce, ok := r.(*kmsg.ProduceRequest); ok {
			produce.Acks = -1
		}
		var tags []byte
		count := uint64(0)
		for ; len(tags) < size.of(maxKafkaBytes); count++ {
			tags = append(binary.AppendUvarint(tags, firstUnknown+count), 0)
		}
		body := r.AppendTo(nil)
		return r, append(binary.AppendUvarint(body[:len(body)-1], count), tags...)
	})}
}
