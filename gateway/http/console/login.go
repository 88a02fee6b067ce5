package console

import (
	"net/http"
)

// LoginPath is where people log in.
const LoginPath = Root + "login"

// ServeLogin answers with the login page. It is a page of its own, with login.js and login.css, so that it needs nothing for which one
// must have logged in. What it asks for is in gateway/http/session.
func ServeLogin(w http.ResponseWriter, q *http.Request) {
	secure(w.Header())
	file := q.Clone(q.Context())
	file.URL.Path = Root + "assets/login.html"
	serveAsset(w, file)
}
