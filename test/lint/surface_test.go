//go:build e2e

package lint

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/releasetest"
)

func TestReleasedConfigKeysStay(t *testing.T) {
	var now []string
	for resource, of := range map[string]msg.ResourceType{"topic": msg.TopicResource, "broker": msg.BrokerResource,
		"group": msg.GroupResource} {
		for _, k := range configs.Keys(of) {
			subject, value := resource+" "+k.Name, "null"
			if k.Default != nil {
				value = fmt.Sprintf("%q", *k.Default)
			}
			now = append(now, fmt.Sprintf("%s: %s, default %s", subject, k.Type, value))
		}
	}
	releasetest.Check(t, "testdata/configs.txt", "Keep the key with its type and default: clusters have it stored or rely on it.", now)
}

// TestReleasedHTTPRoutesStay leaves out the routes of the console, which only its own pages use.
func TestReleasedHTTPRoutesStay(t *testing.T) {
	var now []string
	for _, p := range releasetest.Load(t, module+"gateway/http", module+"gateway/http/rest", module+"gateway/http/registry") {
		now = append(now, routesOf(p)...)
	}
	releasetest.Check(t, "testdata/routes.txt", "Keep serving the route beside its successor.", now)
}

var (
	routePattern = regexp.MustCompile(`^([A-Z]+) (/\S*)$`)
	wildcard     = regexp.MustCompile(`\{\w+\}`)
)

// routesOf returns the patterns that a table of the package lists beside a handler, without the names of their wildcards.
func routesOf(p *releasetest.Package) (routes []string) {
	isHandler := func(e ast.Expr) bool {
		of := p.Info.TypeOf(e)
		_, isFunc := of.Underlying().(*types.Signature)
		return isFunc || of.String() == "net/http.Handler"
	}
	addRow := func(row ...ast.Expr) {
		for _, e := range row {
			value := p.Info.Types[e].Value
			if value == nil || value.Kind() != constant.String || !slices.ContainsFunc(row, isHandler) {
				continue
			}
			if m := routePattern.FindStringSubmatch(constant.StringVal(value)); m != nil {
				routes = append(routes, wildcard.ReplaceAllString(m[2], "*")+": "+m[1])
			}
		}
	}
	for _, file := range p.Files {
		for n := range ast.Preorder(file) {
			literal, ok := n.(*ast.CompositeLit)
			if !ok {
				continue
			}
			var row []ast.Expr
			for _, e := range literal.Elts {
				if pair, ok := e.(*ast.KeyValueExpr); ok {
					addRow(pair.Key, pair.Value)
					e = pair.Value
				}
				row = append(row, e)
			}
			addRow(row...)
		}
	}
	return routes
}
