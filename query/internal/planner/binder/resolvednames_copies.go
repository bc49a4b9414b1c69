package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/parse"
)

// Some parts of changes are bound as copies. The stored text is that of the original tree, so its nodes must learn how the ones in their
// place were resolved.

// A standIn is a node that is bound instead of an equal one.
type standIn struct{ bound, original any }

// addStandIn records that a tree is bound instead of an equal one.
func (n *resolvedNames) addStandIn(bound, original proto.Message) {
	if n == nil {
		return
	}
	originals := namingNodes(original)
	for i, node := range namingNodes(bound) {
		n.standIns = append(n.standIns, standIn{node, originals[i]})
	}
}

// namingNodes returns the nodes of a tree for which a resolution can be recorded.
func namingNodes(tree proto.Message) (list []any) {
	parse.Walk(tree.ProtoReflect(), func(m any) bool {
		switch m := m.(type) {
		case *pgquery.ColumnRef, *pgquery.RangeVar, *pgquery.JoinExpr, *pgquery.FuncCall, *pgquery.A_Expr, *pgquery.TypeCast,
			*pgquery.SubLink, *pgquery.CaseExpr:
			list = append(list, m)
		case *pgquery.A_Indirection:
			list = append(list, m)
			for _, field := range m.Indirection {
				list = append(list, field)
			}
		case *pgquery.TypeName:
			list = append(list, m.Names[0])
		}
		return true
	})
	return list
}

// resolveOriginals copies what was recorded for stand-ins to their originals.
func (b *binder) resolveOriginals() {
	n := b.names
	copyToOriginals(n.standIns, n.columns)
	copyToOriginals(n.standIns, n.tables)
	copyToOriginals(n.standIns, n.system)
	copyToOriginals(n.standIns, n.sequences)
	copyToOriginals(n.standIns, n.natural)
	copyToOriginals(n.standIns, n.wholeRows)
	copyToOriginals(n.standIns, n.fields)
	copyToOriginals(n.standIns, n.rowTypes)
	copyToOriginals(n.standIns, n.targets)
	copyToOriginals(n.standIns, n.selected)
	copyToOriginals(n.standIns, b.calls)
	copyToOriginals(n.standIns, b.operators)
	copyToOriginals(n.standIns, b.casts)
	copyToOriginals(n.standIns, b.conditions)
}

//go:noinline
func copyToOriginals[K comparable, V any](standIns []standIn, resolved map[K]V) {
	for again := true; again; { // an original can itself be a stand-in
		again = false
		for _, s := range standIns {
			bound, _ := s.bound.(K)
			original, ok := s.original.(K)
			v, found := resolved[bound]
			if _, done := resolved[original]; ok && found && !done {
				resolved[original], again = v, true
			}
		}
	}
}
