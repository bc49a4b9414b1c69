package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// QualifiedName returns the last two of the parts of a name, of which the first can be empty.
func QualifiedName(parts []*pgquery.Node) (namespace, name string) {
	for _, n := range parts {
		namespace, name = name, n.GetString_().GetSval()
	}
	return namespace, name
}
