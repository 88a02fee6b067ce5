package doctor

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

type bundledTopic struct {
	Name       string             `json:"name"`
	ID         string             `json:"id"`
	Configs    map[string]string  `json:"configs"`
	Partitions []bundledPartition `json:"partitions"`
}

type bundledPartition struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"epoch"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
}

// WriteBundle writes the examination and the caller's own files as a compressed tar archive.
func (e *Examination) WriteBundle(w io.Writer, own map[string]string) error {
	files := e.files()
	maps.Copy(files, own)
	compressed := gzip.NewWriter(w)
	archive := tar.NewWriter(compressed)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := tar.Header{Name: "troupe-bundle/" + name, Mode: 0o600, Size: int64(len(files[name])), ModTime: e.at}
		if err := archive.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := io.WriteString(archive, files[name]); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

func (e *Examination) files() map[string]string {
	files := map[string]string{"findings.json": indented(e.Findings())}
	if e.cluster == nil {
		return files
	}
	topics := []bundledTopic{}
	for _, t := range e.cluster.Topics {
		topic := bundledTopic{Name: *t.Topic, ID: msg.TopicID(t.TopicID).String(), Configs: e.topics[*t.Topic]}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, bundledPartition{p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR})
		}
		topics = append(topics, topic)
	}
	files["cluster.json"], files["topics.json"], files["share-groups.json"] = indented(e.cluster), indented(topics), indented(e.shareGroups)
	for _, n := range e.nodes {
		dir := fmt.Sprintf("node-%d/", n.id)
		files[dir+"configs.json"] = indented(n.configs)
		if n.report == nil {
			continue
		}
		report := *n.report
		for name, text := range report.Files {
			files[dir+url.PathEscape(name)] = text // a node must not choose where a file is unpacked
		}
		report.Files = nil
		files[dir+"report.json"] = indented(report)
	}
	return files
}

func indented(v any) string {
	text, _ := json.MarshalIndent(v, "", "  ") // the values have nothing that could fail
	return string(text) + "\n"
}
