// Package jsonpath has the path expressions of SQL/JSON, such as $.tags[*] ? (@ like_regex "^a"), as PostgreSQL 15 evaluates them.
//
// The caller supplies what the method datetime() needs: a reader for the templates of to_timestamp, and a time zone.
package jsonpath
