// Package importer mentions the types that a user of the SQL layer does. TestImportersCompileLittle measures its archive.
package importer

import "github.com/phantomdb/phantomdb/query"

// Mention has them as parameters.
func Mention(*query.Engine, *query.Session) {}
