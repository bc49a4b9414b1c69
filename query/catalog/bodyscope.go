package catalog

import "github.com/phantomdb/phantomdb/query/internal/schema/storedsql"

// A bodyScope is what a schema has while the body of a function is bound in it.
type bodyScope struct {
	visibility *storedsql.Visibility
	caller     *Schema
}

// InBody returns the schema in which the body of a function is bound, with another search path and fewer visible objects. Schemas that
// derive from the result by another path have all objects again.
func (s *Schema) InBody(path []string, visibility *storedsql.Visibility) *Schema {
	next := s.withPath(&searchPath{path, s.CreationNamespace()}, s.WithoutSearchPath())
	next.body = &bodyScope{visibility, s}
	return next
}

// Body returns the schema of the caller, and the visibility that InBody has set. Outside a body they are s and nil.
func (s *Schema) Body() (caller *Schema, visibility *storedsql.Visibility) {
	if s == nil || s.body == nil {
		return s, nil
	}
	return s.body.caller, s.body.visibility
}

func (s *Schema) hides(number uint32, namespace string) bool {
	return s.body != nil && s.body.visibility.Hides(number, namespace)
}
