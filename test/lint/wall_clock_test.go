package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A test that fails when something takes too long in real time fails on a busy machine. Lower bounds and the deadlines of
// polling loops are fine, and so is any bound in a synctest bubble.
func TestNoTestBoundsRealTime(t *testing.T) {
	packages := map[string][]source{}
	var shared []source
	for _, s := range sources(t) {
		if s.isTest {
			packages[s.pkg] = append(packages[s.pkg], s)
		} else if below(s.pkg, "test/internal") {
			shared = append(shared, s)
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(packages)) {
		for _, at := range realTimeBounds(packages[pkg], shared) {
			t.Errorf("%s: an upper bound on real time: assert it in the simulator or on a virtual clock, count the work instead, "+
				"or only log the time", at)
		}
	}
}

// timing follows measured real time through the tests of one package. It has no type information, and goes by names.
type timing struct {
	// virtual holds the functions that run only in synctest bubbles.
	virtual map[ast.Node]bool
	// measured holds the variables, fields and function results that depend on the real time.
	measured map[holder]reading
}

// holder is a variable of a function, or without one a field or the result of a function.
type holder struct {
	in   *ast.FuncDecl
	name string
}

type reading int

const (
	noReading reading = iota
	instant           // from time.Now
	elapsed           // from time.Since, or the difference from an instant
)

// realTimeBounds returns the places where tests branch on an upper bound on real time. helpers may measure it for them.
func realTimeBounds(tests, helpers []source) (places []string) {
	exported := measure(helpers, map[holder]reading{}).measured
	maps.DeleteFunc(exported, func(h holder, _ reading) bool { return h.in != nil || !token.IsExported(h.name) })
	m := measure(tests, exported)
	for _, s := range tests {
		for _, f := range funcsOf(s) {
			m.inRealTime(f, func(n ast.Node, around []ast.Node) {
				if m.boundsTime(f, n, around) {
					places = append(places, s.at(n))
				}
			})
		}
	}
	return places
}

// measure adds the holders of real time in some files to those that are known.
func measure(files []source, known map[holder]reading) *timing {
	m, funcs := &timing{virtual: map[ast.Node]bool{}, measured: known}, funcsOf(files...)
	m.markBubbles(funcs)
	for _, s := range files {
		m.markCalledInBubbles(funcsOf(s))
	}
	for changed := true; changed; {
		before := maps.Clone(m.measured)
		for _, f := range funcs {
			m.inRealTime(f, func(n ast.Node, _ []ast.Node) { m.follow(f, n) })
		}
		changed = !maps.Equal(before, m.measured)
	}
	return m
}

func funcsOf(files ...source) (all []*ast.FuncDecl) {
	for _, s := range files {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
				all = append(all, f)
			}
		}
	}
	return all
}

// inRealTime visits the nodes of a function that are outside of bubbles, each with the nodes around it.
func (m *timing) inRealTime(f *ast.FuncDecl, visit func(n ast.Node, around []ast.Node)) {
	if m.virtual[f] {
		return
	}
	ast.PreorderStack(f.Body, nil, func(n ast.Node, around []ast.Node) bool {
		if !m.virtual[n] {
			visit(n, around)
		}
		return !m.virtual[n]
	})
}

// markBubbles marks the arguments of synctest.Test, and those of functions that call it.
func (m *timing) markBubbles(funcs []*ast.FuncDecl) {
	starters := map[string]bool{"synctest.Test": true}
	for _, f := range funcs {
		for n := range ast.Preorder(f) {
			if calleeOf(n) == "synctest.Test" {
				starters[f.Name.Name] = true
			}
		}
	}
	for _, f := range funcs {
		for n := range ast.Preorder(f.Body) {
			if starters[calleeOf(n)] {
				for _, arg := range n.(*ast.CallExpr).Args {
					m.virtual[arg] = true
				}
			}
		}
	}
}

// markCalledInBubbles marks the functions of a file that it names only in bubbles. Other files are left out, as the same
// name may mean something else there.
func (m *timing) markCalledInBubbles(funcs []*ast.FuncDecl) {
	named := (&timing{}).namesInRealTime(funcs)
	for changed := true; changed; {
		outside := m.namesInRealTime(funcs)
		changed = false
		for _, f := range funcs {
			if named[f.Name.Name] && !outside[f.Name.Name] && !m.virtual[f] {
				m.virtual[f], changed = true, true
			}
		}
	}
}

// namesInRealTime returns the names that occur outside of bubbles.
func (m *timing) namesInRealTime(funcs []*ast.FuncDecl) map[string]bool {
	names := map[string]bool{}
	for _, f := range funcs {
		m.inRealTime(f, func(n ast.Node, _ []ast.Node) {
			if id, ok := n.(*ast.Ident); ok {
				names[id.Name] = true
			}
		})
	}
	return names
}

// calleeOf returns "f" or "x.f" for a call of that form, and otherwise "".
func calleeOf(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		return nameOf(call.Fun)
	}
	return ""
}

func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return nameOf(e.X) + "." + e.Sel.Name
	}
	return ""
}

// follow records where a statement puts a reading.
func (m *timing) follow(f *ast.FuncDecl, n ast.Node) {
	note := func(to holder, from ast.Expr) {
		if r := m.read(f, from); r > m.measured[to] && to.name != "" && to.name != "_" {
			m.measured[to] = r
		}
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, to := range n.Lhs[:len(n.Rhs)] { // of a call with several results, only the first is followed
			note(holderOf(f, to), n.Rhs[i])
		}
	case *ast.ValueSpec:
		for i, value := range n.Values {
			note(holder{f, n.Names[i].Name}, value)
		}
	case *ast.RangeStmt:
		note(holderOf(f, n.Value), n.X)
	case *ast.ReturnStmt:
		if len(n.Results) > 0 {
			note(holder{nil, f.Name.Name + "()"}, n.Results[0])
		}
	}
}

func holderOf(f *ast.FuncDecl, e ast.Expr) holder {
	switch e := e.(type) {
	case *ast.Ident:
		return holder{f, e.Name}
	case *ast.SelectorExpr:
		return holder{nil, e.Sel.Name}
	case *ast.IndexExpr:
		return holderOf(f, e.X)
	}
	return holder{}
}

// read returns what an expression holds of the real time.
func (m *timing) read(f *ast.FuncDecl, e ast.Expr) reading {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return m.read(f, e.X)
	case *ast.BinaryExpr:
		if slices.Contains([]token.Token{token.ADD, token.SUB, token.MUL, token.QUO}, e.Op) {
			return max(m.read(f, e.X), m.read(f, e.Y))
		}
	case *ast.CallExpr:
		return m.readCall(f, e)
	}
	return m.measured[holderOf(f, e)]
}

func (m *timing) readCall(f *ast.FuncDecl, call *ast.CallExpr) (r reading) {
	callee := calleeOf(call)
	switch callee {
	case "time.Now":
		return instant
	case "time.Since":
		return elapsed
	case "min", "max", "append", "int", "int64", "float64", "time.Duration", "slices.Min", "slices.Max":
		for _, arg := range call.Args {
			r = max(r, m.read(f, arg))
		}
		return r
	}
	if method, ok := call.Fun.(*ast.SelectorExpr); ok {
		callee = method.Sel.Name
		switch of := m.read(f, method.X); {
		case callee == "Sub" && of == instant:
			return elapsed
		case callee == "Add", callee == "Round", callee == "Truncate", strings.HasSuffix(strings.ToLower(callee), "seconds"):
			return of
		}
	}
	return m.measured[holder{nil, callee + "()"}]
}

// boundsTime reports whether a statement does something because too much time has elapsed, or fails the test unless
// little has.
func (m *timing) boundsTime(f *ast.FuncDecl, n ast.Node, around []ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt:
		return m.exceeds(f, n.Cond, false, around) || n.Else != nil && failsTest(n.Else) && m.exceeds(f, n.Cond, true, around)
	case *ast.CaseClause:
		return slices.ContainsFunc(n.List, func(e ast.Expr) bool { return m.exceeds(f, e, false, around) })
	}
	return false
}

// exceeds reports whether more elapsed time can make a condition true, or false if it is negated.
func (m *timing) exceeds(f *ast.FuncDecl, condition ast.Expr, negated bool, around []ast.Node) bool {
	switch e := ast.Unparen(condition).(type) {
	case *ast.UnaryExpr:
		return e.Op == token.NOT && m.exceeds(f, e.X, !negated, around)
	case *ast.BinaryExpr:
		larger, smaller := e.X, e.Y
		if (e.Op == token.LSS || e.Op == token.LEQ) != negated {
			larger, smaller = smaller, larger
		}
		switch e.Op {
		case token.LAND, token.LOR:
			return m.exceeds(f, e.X, negated, around) || m.exceeds(f, e.Y, negated, around)
		case token.GTR, token.GEQ, token.LSS, token.LEQ:
			return m.read(f, larger) == elapsed && !isLoopDeadline(larger, around)
		}
	}
	return false
}

// isLoopDeadline reports whether e is the time since before the innermost loop around it.
func isLoopDeadline(e ast.Expr, around []ast.Node) bool {
	if calleeOf(e) != "time.Since" {
		return false
	}
	start := nameOf(e.(*ast.CallExpr).Args[0])
	for _, n := range slices.Backward(around) {
		switch loop := n.(type) {
		case *ast.RangeStmt, *ast.FuncLit:
			return false
		case *ast.ForStmt:
			return start != "" && !assigns(loop.Body, start)
		}
	}
	return false
}

func assigns(body ast.Node, name string) bool {
	for n := range ast.Preorder(body) {
		if a, ok := n.(*ast.AssignStmt); ok && slices.ContainsFunc(a.Lhs, func(e ast.Expr) bool { return nameOf(e) == name }) {
			return true
		}
	}
	return false
}

func failsTest(body ast.Node) bool {
	for n := range ast.Preorder(body) {
		callee := calleeOf(n)
		if slices.Contains([]string{"Error", "Errorf", "Fatal", "Fatalf", "Fail", "FailNow"}, callee[strings.LastIndex(callee, ".")+1:]) {
			return true
		}
	}
	return false
}

func TestRealTimeBoundsAreRecognized(t *testing.T) {
	const helper = `func (w *Work) Gap() time.Duration { return time.Since(w.since) }`
	for _, tt := range []struct {
		name, body, more string
		want             int
	}{
		{"directly", `if time.Since(began) > limit { t.Fail() }`, ``, 1},
		{"in a variable", `if took := time.Since(began); err != nil || took >= limit { t.Fail() }`, ``, 1},
		{"reversed", `if limit < time.Since(began).Seconds() { t.Fail() }`, ``, 1},
		{"negated", `if !(time.Since(began) < limit) { t.Fail() }`, ``, 1},
		{"in the else branch", `if time.Since(began) < limit { work() } else { t.Fail() }`, ``, 1},
		{"in a switch", `switch { case time.Since(began) > limit: t.Fail() }`, ``, 1},
		{"by subtraction", `now := time.Now(); if now.Sub(began)-stalled > limit { t.Fail() }`, ``, 1},
		{"counted", `if time.Since(began) > limit { slow++ }`, ``, 1},
		{"the maximum", `for range 3 { worst = max(worst, time.Since(began)) }; if worst > limit { t.Fail() }`, ``, 1},
		{"the median", `all = append(all, time.Since(began)); if all[len(all)/2] > limit { t.Fail() }`, ``, 1},
		{"each round", `for i := 0; i < 3; i++ { began := time.Now(); if time.Since(began) > limit { t.Fail() } }`, ``, 1},
		{"in a field", `if m.worst > limit { t.Fail() }`, `func (m *meter) note() { m.worst = time.Since(m.began) }`, 1},
		{"from a function", `if measure() > limit { t.Fail() }`, `func measure() time.Duration { return time.Since(began) }`, 1},
		{"from a helper package", `if work.Gap() > limit { t.Fail() }`, ``, 1},
		{"around a bubble", `synctest.Test(t, func(*testing.T) {}); if time.Since(began) > limit { t.Fail() }`, ``, 1},
		{"in and outside of a bubble", `synctest.Test(t, check); check(t)`,
			`func check(t *testing.T) { if time.Since(began) > limit { t.Fail() } }`, 1},

		{"a lower bound", `if time.Since(began) < limit { t.Fail() }`, ``, 0},
		{"a limit that grows with time", `if lines > int(time.Since(began)/time.Second) { t.Fail() }`, ``, 0},
		{"logged", `t.Log(time.Since(began))`, ``, 0},
		{"a polling loop", `for began := time.Now(); !done(); { if time.Since(began) > limit { t.FailNow() } }`, ``, 0},
		{"a loop's condition", `for time.Since(began) < limit { work() }`, ``, 0},
		{"a virtual clock", `if virtual.Now().Sub(began) > limit { t.Fail() }`, ``, 0},
		{"a bubble", `synctest.Test(t, func(t *testing.T) { if time.Since(began) > limit { t.Fail() } })`, ``, 0},
		{"a bubble of a helper", `inBubble(t, func() { if time.Since(began) > limit { t.Fail() } })`,
			`func inBubble(t *testing.T, f func()) { synctest.Test(t, func(*testing.T) { f() }) }`, 0},
		{"measured in a bubble", `synctest.Test(t, func(*testing.T) { took = measure() }); if took > limit { t.Fail() }`,
			`func measure() time.Duration { return time.Since(began) }`, 0},
	} {
		test := parseText(t, "func TestIt(t *testing.T) { "+tt.body+" }\n"+tt.more)
		if got := realTimeBounds([]source{test}, []source{parseText(t, helper)}); len(got) != tt.want {
			t.Errorf("%s: got bounds at %v, want %d", tt.name, got, tt.want)
		}
	}
}

func parseText(t *testing.T, declarations string) source {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", "package p\n"+declarations, 0)
	if err != nil {
		t.Fatal(err)
	}
	return source{path: "p_test.go", file: file, fset: fset}
}
