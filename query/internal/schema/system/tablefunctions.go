package system

import "github.com/phantomdb/phantomdb/query/value"

// A tableFunction is a built-in function whose rows do not depend on its arguments.
type tableFunction struct {
	args int
	rows *Relation
}

// functionRelation returns the Relation that describes the rows of a table function.
func functionRelation(name string, columns ...Column) *Relation {
	return &Relation{Schema: Catalog, Name: name, Columns: columns}
}

var tableFunctions = map[string]tableFunction{
	"pg_show_all_settings": {0, Find(Catalog, "pg_settings")},
	"pg_timezone_names":    {0, Find(Catalog, "pg_timezone_names")},
	parserTokens.Name:      {1, parserTokens},
	"pg_get_keywords": {0, functionRelation("pg_get_keywords",
		Column{Name: "word", Type: text}, Column{Name: "catcode", Type: value.Type{Kind: value.Text, OID: typeChar}}, Column{Name: "barelabel", Type: truth},
		Column{Name: "catdesc", Type: text}, Column{Name: "baredesc", Type: text})},
	// Unlike the view of this name, it has no installed version.
	"pg_available_extensions": {0, functionRelation("pg_available_extensions()",
		Column{Name: "name", Type: name}, Column{Name: "default_version", Type: text}, Column{Name: "comment", Type: text})},

	// These return no rows, as there are no such options and files.
	"pg_options_to_table": {1, functionRelation("pg_options_to_table", Column{Name: "option_name", Type: text}, Column{Name: "option_value", Type: text})},
	"pg_ls_waldir":        {0, fileList("pg_ls_waldir")},
	"pg_ls_tmpdir":        {1, fileList("pg_ls_tmpdir")},
}

func fileList(name string) *Relation {
	return functionRelation(name, Column{Name: "name", Type: text}, Column{Name: "size", Type: long}, Column{Name: "modification", Type: value.Type{Kind: value.TimestampTZ}})
}

// ReturnedBy returns the result columns of the built-in table function name with args arguments, as a Relation. It
// returns nil if there is no such function.
func ReturnedBy(name string, args int) *Relation {
	if f := tableFunctions[name]; f.args == args || (name == "pg_ls_tmpdir" && args == 0) {
		return f.rows
	}
	return nil
}
