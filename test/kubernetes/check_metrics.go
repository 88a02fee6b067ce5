//go:build ignore

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
)

var promQL = parser.NewParser(parser.Options{})

// metricsOfRules checks rules as `promtool check rules` does, and returns the names of the metrics in their expressions.
func metricsOfRules(file string) ([]string, error) {
	groups, errs := rulefmt.ParseFile(file, false, model.UTF8Validation, promQL, slog.Default())
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	var expressions []string
	for _, group := range groups.Groups {
		for _, rule := range group.Rules {
			expressions = append(expressions, rule.Expr)
		}
	}
	return metricsOf(expressions)
}

// metricsOfDashboard checks the expressions of all panels, and returns the names of the metrics in them.
func metricsOfDashboard(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var dashboard panel
	if err := json.Unmarshal(text, &dashboard); err != nil {
		return nil, err
	}
	return metricsOf(dashboard.expressions())
}

// panel is also the whole dashboard, or a collapsed row.
type panel struct {
	Panels  []panel
	Targets []struct{ Expr string }
}

func (p panel) expressions() (all []string) {
	for _, target := range p.Targets {
		all = append(all, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
	}
	for _, inner := range p.Panels {
		all = append(all, inner.expressions()...)
	}
	return all
}

func metricsOf(expressions []string) ([]string, error) {
	names := map[string]bool{}
	for _, text := range expressions {
		expr, err := promQL.ParseExpr(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
			if s, ok := node.(*parser.VectorSelector); ok {
				names[s.Name] = true
			}
			return nil
		})
	}
	return slices.Sorted(maps.Keys(names)), nil
}
