package catalog

import (
	"slices"
	"strings"
)

// A searchPath resolves the names of relations without a namespace.
type searchPath struct {
	// names are the namespaces to search, in order, including those of the system catalog.
	names []string
	// creates is the namespace of new relations, empty if there is none.
	creates string
}

// defaultPath is that of a session that has not changed it.
var defaultPath = searchPath{[]string{systemCatalog, PublicNamespace}, PublicNamespace}

// systemCatalog has the relations of package system, and no table of the catalog.
const systemCatalog = "pg_catalog"

// WithSearchPath returns the schema for a session with a search path. names are the namespaces to search, in order. creates is the
// namespace of new relations, empty if there is none. It returns the same Schema for equal paths, so that plans can be cached.
func (s *Schema) WithSearchPath(names []string, creates string) *Schema {
	if slices.Equal(names, defaultPath.names) && creates == defaultPath.creates {
		return s.WithoutSearchPath()
	}
	if s.path != nil && s.body == nil && slices.Equal(names, s.path.names) && creates == s.path.creates {
		return s
	}
	of := s.WithoutSearchPath()
	key := "search path\x00" + creates + "\x00" + strings.Join(names, "\x00")
	return of.Derive(key, func() any { //nolint:forcetypeassert // the function returns it
		return of.withPath(&searchPath{slices.Clone(names), creates}, of)
	}).(*Schema)
}

// WithoutSearchPath returns the schema as expressions in the catalog see it, whatever the session's search path is.
func (s *Schema) WithoutSearchPath() *Schema {
	switch {
	case s.path == nil:
		return s
	case s.withoutPath != nil:
		return s.withoutPath
	}
	return s.Derive("no search path", func() any { //nolint:forcetypeassert // the function returns it
		return s.withPath(nil, nil)
	}).(*Schema)
}

// withPath returns the schema with another search path. Both share their maps, because nextVersion copies them before a change.
// whole is the same schema without a search path, for WithoutSearchPath, and may be nil.
func (s *Schema) withPath(path *searchPath, whole *Schema) *Schema {
	c := &Schema{
		Version: s.Version, Tables: s.Tables, Sequences: s.Sequences, Functions: s.Functions, Types: s.Types, Namespaces: s.Namespaces, Defaults: s.Defaults,
		tables: s.tables, sequences: s.sequences, Groups: s.Groups, Next: s.Next, End: s.End, Numbers: s.Numbers, root: s.root, log: s.log, path: path, withoutPath: whole,
		edits: s.edits, Extensions: s.Extensions, byName: s.byName,
	}
	c.shareIndexes(s)
	return c
}

// searchPath returns the schema's search path, or defaultPath if it has none.
func (s *Schema) searchPath() *searchPath {
	if s.path == nil {
		return &defaultPath
	}
	return s.path
}

// SearchPath returns the namespaces to search for names, including those of the system catalog.
func (s *Schema) SearchPath() []string { return s.searchPath().names }

// CreationNamespace returns the namespace of a new relation whose name has none. It is empty if there is none.
func (s *Schema) CreationNamespace() string { return s.searchPath().creates }

// OwnTemporary is how statements name the namespace of their session's temporary tables.
const OwnTemporary = "pg_temp"

// TemporaryNamespace returns the namespace for the temporary tables of the session whose search path this is, empty if there is
// none.
func (s *Schema) TemporaryNamespace() string {
	if i := slices.IndexFunc(s.searchPath().names, IsTemporary); i >= 0 {
		return s.searchPath().names[i]
	}
	return ""
}

// Lookup resolves the name of a table, a sequence or an index to its qualified name, by the search path if namespace is
// empty. The result need not exist.
func (s *Schema) Lookup(namespace, name string) (qualified string) {
	if own := s.TemporaryNamespace(); namespace == OwnTemporary && own != "" {
		namespace = own
	}
	if namespace != "" {
		return QualifiedName(namespace, name)
	}
	path := slices.DeleteFunc(append(make([]string, 0, 8), s.searchPath().names...), func(n string) bool { return n == systemCatalog })
	for _, n := range path {
		if q := QualifiedName(n, name); s.Table(q) != nil || s.Sequence(q) != nil {
			return q
		}
	}
	for _, n := range path {
		if q := QualifiedName(n, name); s.IsNameTaken(q) {
			return q
		}
	}
	return QualifiedName(systemCatalog, name)
}

// SplitNames splits a list of names, of which some can be quoted, like PostgreSQL's SplitIdentifierString. It returns false for
// anything else.
func SplitNames(text string) (list []string, ok bool) {
	for text = strings.TrimSpace(text); text != ""; {
		name, rest := "", ""
		if quoted, is := strings.CutPrefix(text, `"`); is {
			for {
				part, behind, closed := strings.Cut(quoted, `"`)
				if !closed {
					return nil, false
				}
				name += part
				if quoted, is = strings.CutPrefix(behind, `"`); !is {
					rest = strings.TrimSpace(behind)
					break
				}
				name += `"`
			}
		} else {
			end := strings.IndexAny(text, ", \t\r\n")
			if end < 0 {
				end = len(text)
			}
			name, rest = strings.ToLower(text[:end]), strings.TrimSpace(text[end:])
			if name == "" {
				return nil, false
			}
		}
		list = append(list, name)
		if rest == "" {
			break
		}
		if text, ok = strings.CutPrefix(rest, ","); !ok {
			return nil, false
		}
		if text = strings.TrimSpace(text); text == "" {
			return nil, false
		}
	}
	return list, true
}
