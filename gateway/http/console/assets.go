package console

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed assets
var embedded embed.FS

// asset is a file of the pages.
type asset struct {
	kind, tag string
	content   []byte
}

// kinds are the content types of the files by their extension. The machine's own table may lack them.
var kinds = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".svg": "image/svg+xml",
}

var assets = sync.OnceValue(loadAssets)

func loadAssets() map[string]asset {
	all := map[string]asset{}
	err := fs.WalkDir(embedded, "assets", func(name string, e fs.DirEntry, err error) error {
		kind := kinds[path.Ext(name)]
		if err != nil || e.IsDir() || kind == "" {
			return err
		}
		content, err := embedded.ReadFile(name)
		sum := sha256.Sum256(content)
		all[strings.TrimPrefix(name, "assets/")] = asset{kind, `"` + hex.EncodeToString(sum[:8]) + `"`, content}
		return err
	})
	if err != nil {
		panic(err) // the binary is damaged
	}
	return all
}

// policy allows only what the node itself serves. Scripts can't make HTML of text, except for lit-html with its templates.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; " +
	"base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types lit-html"

func secure(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

// serveAsset answers with a file. Every other path is a view of the page, which reads it itself.
func serveAsset(w http.ResponseWriter, q *http.Request) {
	name, isFile := strings.CutPrefix(q.URL.Path, Root+"assets/")
	if !isFile {
		name = "index.html"
	}
	a, exists := assets()[name]
	if !exists {
		http.NotFound(w, q)
		return
	}
	h := w.Header()
	h.Set("Content-Type", a.kind)
	h.Set("Cache-Control", "no-cache") // the browser asks again, and gets 304 until the node is upgraded
	h.Set("ETag", a.tag)
	if strings.Contains(q.Header.Get("If-None-Match"), a.tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	_, _ = w.Write(a.content) // fails only if the client is gone
}
