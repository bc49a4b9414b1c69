package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// QualifiedName returns the last two parts of a dotted name. namespace is empty if there is only one.
func QualifiedName(parts []*pgquery.Node) (namespace, name string) {
	for _, n := range parts {
		namespace, name = name, n.GetString_().GetSval()
	}
	return namespace, name
}
