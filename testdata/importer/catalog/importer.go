// Package importer mentions the types that most packages of the SQL layer do. TestImportersCompileLittle measures its archive.
package importer

import "github.com/phantomdb/phantomdb/query/catalog"

// Mention has them as parameters.
func Mention(*catalog.Schema, *catalog.Table, *catalog.StatisticsCollector) {}
