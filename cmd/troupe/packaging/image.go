package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// imageUser is the user and group of the node in a container. It has no name there.
const imageUser = 10001

const (
	layerType    = "application/vnd.oci.image.layer.v1.tar+gzip"
	configType   = "application/vnd.oci.image.config.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	indexType    = "application/vnd.oci.image.index.v1+json"
)

// object is any JSON object of an image.
type object map[string]any

// image collects the blobs of a container image.
type image struct{ blobs []entry }

// add adds a blob and returns its descriptor.
func (i *image) add(mediaType string, data []byte) object {
	sum := fmt.Sprintf("%x", sha256.Sum256(data))
	i.blobs = append(i.blobs, entry{name: "blobs/sha256/" + sum, mode: 0o644, data: data})
	return object{"mediaType": mediaType, "digest": "sha256:" + sum, "size": len(data)}
}

// addJSON adds a value as a blob and returns its descriptor.
func (i *image) addJSON(mediaType string, value object) (object, error) {
	data, err := json.Marshal(value)
	return i.add(mediaType, data), err
}

// writeImage writes a container image with nothing but the program, and returns its name. The file is an OCI image
// layout, and can also be read by `docker load`.
func writeImage(out string, p program) (string, error) {
	all, err := partsOf(p)
	if err != nil {
		return "", err
	}
	layer, err := tarOf([]entry{
		{name: "licenses.txt", mode: 0o644, data: licenceTexts(all)},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/", mode: 0o755},
		{name: "usr/bin/", mode: 0o755},
		{name: "usr/bin/troupe", mode: 0o755, data: p.binary},
		{name: "var/", mode: 0o755},
		{name: "var/lib/", mode: 0o755},
		{name: "var/lib/troupe/", mode: 0o750, owner: imageUser},
	}, p.time)
	if err != nil {
		return "", err
	}
	small, err := compressed(layer)
	if err != nil {
		return "", err
	}
	var i image
	layers := []object{i.add(layerType, small)}
	config, err := i.addJSON(configType, imageConfig(p, layer))
	if err != nil {
		return "", err
	}
	manifest, err := i.addJSON(manifestType, object{"schemaVersion": 2, "mediaType": manifestType, "config": config, "layers": layers})
	if err != nil {
		return "", err
	}
	data, err := i.layout(manifest, p)
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("troupe-%s-%s-%s.oci.tar", p.version, p.os, p.arch)
	return name, os.WriteFile(filepath.Join(out, name), data, 0o644)
}

// imageConfig returns how a container runs the program. In a container, listeners on loopback reach nobody.
func imageConfig(p program, layer []byte) object {
	return object{
		"created": p.time.UTC().Format(time.RFC3339), "os": p.os, "architecture": p.arch,
		"config": object{
			"User":       fmt.Sprintf("%d:%d", imageUser, imageUser),
			"Entrypoint": []string{"/usr/bin/troupe"},
			"Cmd":        []string{"serve"},
			"Env": []string{
				"PATH=/usr/bin", "TROUPE_DATA=/var/lib/troupe", "TROUPE_KAFKA=0.0.0.0:9092", "TROUPE_HTTP=0.0.0.0:8080",
			},
			"WorkingDir":   "/var/lib/troupe",
			"Volumes":      object{"/var/lib/troupe": object{}},
			"ExposedPorts": object{"9092/tcp": object{}, "8080/tcp": object{}},
			"Labels": object{
				"org.opencontainers.image.title": "troupe", "org.opencontainers.image.version": p.version,
				"org.opencontainers.image.source": "https://" + p.info.Main.Path,
			},
		},
		"rootfs": object{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
	}
}

// layout returns the image as a tar file. manifest.json is what older versions of Docker read.
func (i *image) layout(manifest object, p program) ([]byte, error) {
	tag := imageTag(p.version)
	// containerd, also as the store of Docker, takes the name from its own annotation, and does not expand a short one.
	manifest["annotations"] = object{
		"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/troupe:" + tag,
	}
	manifest["platform"] = object{"os": p.os, "architecture": p.arch}
	index, err := json.Marshal(object{"schemaVersion": 2, "mediaType": indexType, "manifests": []object{manifest}})
	if err != nil {
		return nil, err
	}
	layer, config := i.blobs[0].name, i.blobs[1].name
	docker, err := json.Marshal([]object{{"Config": config, "RepoTags": []string{"troupe:" + tag}, "Layers": []string{layer}}})
	if err != nil {
		return nil, err
	}
	entries := []entry{
		{name: "oci-layout", mode: 0o644, data: []byte(`{"imageLayoutVersion":"1.0.0"}`)},
		{name: "index.json", mode: 0o644, data: index},
		{name: "manifest.json", mode: 0o644, data: docker},
		{name: "blobs/", mode: 0o755},
		{name: "blobs/sha256/", mode: 0o755},
	}
	return tarOf(append(entries, i.blobs...), p.time)
}

// imageTag returns a version as a tag, which can't have a plus sign.
func imageTag(version string) string {
	return strings.ReplaceAll(version, "+", "-")
}
