package system

import "github.com/phantomdb/phantomdb/query/value"

// Returned is ReturnedBy for a function without arguments.
//
// Deprecated: Use ReturnedBy.
func Returned(name string) *Relation { return ReturnedBy(name, 0) }

// OfNobody is FactsWithoutSession.
//
// Deprecated: Use FactsWithoutSession.
func OfNobody(list []Fact) []value.Value { return FactsWithoutSession(list) }

// Wants is RequiredFact.
//
// Deprecated: Use RequiredFact.
func Wants(function string) Fact { return RequiredFact(function) }
