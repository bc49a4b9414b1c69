// Package plan is not meant for applications, except for [Output], which describes a result column in package query.
//
// The binder and the optimizer are in query/internal/planner/binder and query/internal/planner/plan, which document them. This package
// keeps their released names as aliases and forwarders, and gains no new ones.
package plan

import "github.com/phantomdb/phantomdb/query/internal/planner/plan"

// An Output is a column of a result: its Name and Type, and in From the table column that it copies, if any.
type Output = plan.Output

// An ID identifies a column within one plan.
type ID = plan.ID
