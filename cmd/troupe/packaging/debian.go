package main

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// scripts are run by dpkg when the package is installed or removed.
//
//go:embed debian/postinst debian/prerm debian/postrm
var scripts embed.FS

// writeDebian writes a Debian package with the program, its systemd unit and its settings, and returns its name.
func writeDebian(out string, p program) (string, error) {
	all, err := partsOf(p)
	if err != nil {
		return "", err
	}
	files := []entry{
		{name: "./", mode: 0o755},
		{name: "./etc/", mode: 0o755},
		{name: "./etc/troupe/", mode: 0o755},
		{name: "./etc/troupe/troupe.yaml", mode: 0o640, data: settings},
		{name: "./usr/", mode: 0o755},
		{name: "./usr/bin/", mode: 0o755},
		{name: "./usr/bin/troupe", mode: 0o755, data: p.binary},
		{name: "./usr/lib/", mode: 0o755},
		{name: "./usr/lib/systemd/", mode: 0o755},
		{name: "./usr/lib/systemd/system/", mode: 0o755},
		{name: "./usr/lib/systemd/system/troupe.service", mode: 0o644, data: unit},
		{name: "./usr/share/", mode: 0o755},
		{name: "./usr/share/doc/", mode: 0o755},
		{name: "./usr/share/doc/troupe/", mode: 0o755},
		{name: "./usr/share/doc/troupe/copyright", mode: 0o644, data: licenceTexts(all)},
	}
	data, err := packed(files, p.time)
	if err != nil {
		return "", err
	}
	about, err := controlFiles(p, files)
	if err != nil {
		return "", err
	}
	control, err := packed(about, p.time)
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("troupe_%s_%s.deb", debianVersion(p.version), p.arch)
	return name, os.WriteFile(filepath.Join(out, name), arArchive(p.time, []entry{
		{name: "debian-binary", mode: 0o644, data: []byte("2.0\n")},
		{name: "control.tar.gz", mode: 0o644, data: control},
		{name: "data.tar.gz", mode: 0o644, data: data},
	}), 0o644)
}

// controlFiles returns what dpkg reads before it installs the files.
func controlFiles(p program, files []entry) ([]entry, error) {
	size := 0
	for _, f := range files {
		size += len(f.data)
	}
	control := fmt.Sprintf(`Package: troupe
Version: %s
Architecture: %s
Maintainer: The Troupe authors <root@localhost>
Installed-Size: %d
Depends: passwd
Section: net
Priority: optional
Homepage: https://%s
Description: event-streaming broker that speaks Kafka's protocol
 One binary with the broker and its command line. Kafka and NATS clients can use it.
`, debianVersion(p.version), p.arch, size/1024, p.info.Main.Path)
	all := []entry{
		{name: "./", mode: 0o755},
		{name: "./control", mode: 0o644, data: []byte(control)},
		{name: "./conffiles", mode: 0o644, data: []byte("/etc/troupe/troupe.yaml\n")},
	}
	for _, name := range []string{"postinst", "prerm", "postrm"} {
		text, err := scripts.ReadFile("debian/" + name)
		if err != nil {
			return nil, err
		}
		all = append(all, entry{name: "./" + name, mode: 0o755, data: text})
	}
	return all, nil
}

// debianVersion returns a version that dpkg sorts as Go does: 1.2.0~rc1 comes before 1.2.0.
func debianVersion(version string) string {
	return strings.Replace(version, "-", "~", 1)
}

// arArchive returns an archive in the format of ar, which Debian packages have.
func arArchive(modified time.Time, entries []entry) []byte {
	var b bytes.Buffer
	b.WriteString("!<arch>\n")
	for _, e := range entries {
		fmt.Fprintf(&b, "%-16s%-12d%-6d%-6d%-8o%-10d`\n", e.name, modified.Unix(), 0, 0, 0o100000|e.mode, len(e.data))
		b.Write(e.data)
		if len(e.data)%2 == 1 {
			b.WriteByte('\n')
		}
	}
	return b.Bytes()
}
