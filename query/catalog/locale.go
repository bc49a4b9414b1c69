package catalog

import "github.com/phantomdb/phantomdb/query/value"

// WithLocale returns the schema for binding a definition whose SQL is stored. in is the locale of the defining session: it fixes the
// meaning of the definition's date and time literals. Schemas that derive from the result have no locale.
func (s *Schema) WithLocale(in value.Locale) *Schema {
	next := s.withPath(s.path, s.WithoutSearchPath())
	next.locale, next.body = &in, s.body
	return next
}

// Locale returns the locale that WithLocale has set, or nil.
func (s *Schema) Locale() *value.Locale {
	if s == nil {
		return nil
	}
	return s.locale
}
