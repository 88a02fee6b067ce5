//go:build e2e

package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"regexp"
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
				"or only log the time. A polling loop may compare time.Since(start) itself with a deadline that only a hang reaches", at)
		}
	}
}

// timing follows measured real time through the tests of one package. It has no type information, and goes by names.
type timing struct {
	// virtual holds the functions that run only in synctest bubbles.
	virtual map[ast.Node]bool
	// measured holds the variables, fields and function results that depend on the real time.
	measured map[holder]reading
	// funcs holds the functions that are not methods, by name.
	funcs map[string]*ast.FuncDecl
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
	rate              // something divided by elapsed time
	overdue           // a boolean that more elapsed time can make true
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
	m, funcs := &timing{virtual: map[ast.Node]bool{}, measured: known, funcs: map[string]*ast.FuncDecl{}}, funcsOf(files...)
	for _, f := range funcs {
		if f.Recv == nil {
			m.funcs[f.Name.Name] = f
		}
	}
	m.markBubbles(funcs)
	for _, s := range files {
		m.markCalledInBubbles(funcsOf(s))
	}
	for changed := true; changed; {
		before := maps.Clone(m.measured)
		for _, f := range funcs {
			m.inRealTime(f, func(n ast.Node, around []ast.Node) { m.follow(f, n, around) })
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

// markBubbles marks the arguments of synctest.Test and sim.Test, and those of functions that call them, directly or not.
func (m *timing) markBubbles(funcs []*ast.FuncDecl) {
	starters := map[string]bool{"synctest.Test": true, "sim.Test": true}
	for known := 0; known < len(starters); {
		known = len(starters)
		for _, f := range funcs {
			for n := range ast.Preorder(f) {
				if starters[calleeOf(n)] {
					starters[f.Name.Name] = true
				}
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

// follow records where a statement or a call puts a reading.
func (m *timing) follow(f *ast.FuncDecl, n ast.Node, around []ast.Node) {
	set := func(to holder, r reading) {
		if r > m.measured[to] && to.name != "" && to.name != "_" {
			m.measured[to] = r
		}
	}
	note := func(to holder, from ast.Expr) {
		set(to, m.read(f, from))
		if to.in != nil && m.exceeds(f, from, false, around) {
			set(to, overdue)
		}
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, to := range n.Lhs {
			if i < len(n.Rhs) {
				note(holderOf(f, to), n.Rhs[i])
			} else {
				set(holderOf(f, to), m.measured[resultOf(calleeOf(n.Rhs[0]), i)])
			}
		}
	case *ast.ValueSpec:
		for i, value := range n.Values {
			note(holder{f, n.Names[i].Name}, value)
		}
	case *ast.RangeStmt:
		note(holderOf(f, n.Value), n.X)
	case *ast.SendStmt:
		note(holderOf(f, n.Chan), n.Value)
	case *ast.ReturnStmt:
		for i, result := range n.Results {
			note(resultOf(f.Name.Name, i), result)
		}
	case *ast.CallExpr:
		if callee := m.funcs[calleeOf(n)]; callee != nil {
			for i, name := range parametersOf(callee) {
				if i < len(n.Args) && m.read(f, n.Args[i]) == elapsed {
					set(holder{callee, name}, elapsed)
				}
			}
		}
	}
}

// resultOf returns the holder of a result of all functions and methods with the callee's name.
func resultOf(callee string, i int) holder {
	return holder{nil, fmt.Sprintf("%s()%d", callee[strings.LastIndex(callee, ".")+1:], i)}
}

func parametersOf(f *ast.FuncDecl) (names []string) {
	for _, field := range f.Type.Params.List {
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	return names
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
	case *ast.UnaryExpr:
		if e.Op == token.ARROW {
			return m.read(f, e.X)
		}
	case *ast.BinaryExpr:
		if e.Op == token.QUO && m.read(f, e.Y) == elapsed && m.read(f, e.X) == noReading {
			return rate
		}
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
		case slices.Contains([]string{"Abs", "Add", "Round", "Truncate"}, callee), strings.HasSuffix(strings.ToLower(callee), "seconds"):
			return of
		}
	}
	return m.measured[resultOf(callee, 0)]
}

// boundsTime reports whether a statement does something because too much time has elapsed, or fails the test unless
// little has.
func (m *timing) boundsTime(f *ast.FuncDecl, n ast.Node, around []ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt:
		return m.exceeds(f, n.Cond, false, around) || failsOtherwise(n, around[len(around)-1]) && m.exceeds(f, n.Cond, true, around)
	case *ast.CommClause:
		return waitsBriefly(n.Comm) && slices.ContainsFunc(n.Body, isFailure)
	case *ast.CaseClause:
		return slices.ContainsFunc(n.List, func(e ast.Expr) bool { return m.exceeds(f, e, false, around) })
	}
	return false
}

// failsOtherwise reports whether the test fails if a condition is false: in the else branch, or just after an early return.
func failsOtherwise(n *ast.IfStmt, parent ast.Node) bool {
	if n.Else != nil {
		return failsTest(n.Else)
	}
	block, ok := parent.(*ast.BlockStmt)
	if !ok || len(n.Body.List) == 0 {
		return false
	}
	_, returns := n.Body.List[len(n.Body.List)-1].(*ast.ReturnStmt)
	rest := block.List[slices.Index(block.List, ast.Stmt(n))+1:]
	return returns && len(rest) > 0 && isFailure(rest[0])
}

func isFailure(s ast.Stmt) bool {
	_, isCall := s.(*ast.ExprStmt)
	return isCall && failsTest(s)
}

// shortWait matches the usual spellings of less than ten seconds, for which a busy machine may stall.
var shortWait = regexp.MustCompile(`^<-time\.After\((\d \* time\.Second|(\d{1,4} \* )?time\.Millisecond|time\.Second)\)$`)

func waitsBriefly(comm ast.Stmt) bool {
	receive, ok := comm.(*ast.ExprStmt)
	return ok && shortWait.MatchString(types.ExprString(receive.X))
}

// exceeds reports whether more elapsed time can make a condition true, or false if it is negated.
func (m *timing) exceeds(f *ast.FuncDecl, condition ast.Expr, negated bool, around []ast.Node) bool {
	switch e := ast.Unparen(condition).(type) {
	case *ast.Ident:
		return !negated && m.read(f, e) == overdue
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
			return m.read(f, larger) == elapsed && !isLoopDeadline(larger, around) || m.read(f, smaller) == rate
		}
	}
	return false
}

// isLoopDeadline reports whether e is the time since before the innermost loop around it, and that loop has no fixed number of rounds.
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
			_, counts := loop.Post.(*ast.IncDecStmt)
			return start != "" && !assigns(loop.Body, start) && !(counts && loop.Cond != nil)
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
