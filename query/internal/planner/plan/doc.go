// Package plan defines the relational algebra of queries, and optimizes and distributes it.
//
// Package binder builds a [Query] from a syntax tree. That plan is correct as it is, and package naive runs it so to check
// the optimizer. [JoinOptions.Plan] turns it into the plan that package exec runs.
//
// # Algebra
//
// A plan is a tree of operators ([Rel]) with scalar expressions ([Expr]). An expression can contain a subquery, which is a
// tree again. Both are immutable: a rewrite copies what it changes and shares the rest, so a cached plan is safe for
// concurrent use.
//
// Each column has an [ID] that is unique in the plan. So an expression can move without renaming, and a correlated
// subquery refers to columns of the outer row like any others.
//
//	query.go           Query: a plan with its result columns, parameters, locks and required privileges
//	rel*.go            operators, their traversal (rel_walk), sets of columns and EXPLAIN lines
//	expr*.go           expressions, their construction, comparison and evaluation
//	keyrange*.go       the ranges of a key that conditions select, for the planner and for package exec
//	systemlookup*.go   the keys by which package exec looks up the rows of system relations
//
// # Stages
//
// [Optimize] applies rules in a fixed order. Only the join order and the choices of [Distribute] depend on costs. For a
// session with other than the default settings, [InDateOrder] and [InTimeZone] come first.
//
//  1. Simplification (rewrite_simplify, rewrite_fold, rewrite_subquery) folds constants and removes operators without effect.
//  2. Predicate pushdown (rewrite_pushdown) moves conditions towards the scans, derives implied ones, and reduces outer joins.
//     It stops at security barriers (rewrite_barrier).
//  3. Unnesting (rewrite_unnest) turns subqueries into joins, by decorrelation (rewrite_decorrelate, rewrite_lateral) or else
//     with a magic set (rewrite_magicset). Steps 1 and 2 then run again.
//  4. Join ordering (joinorder_*) searches by dynamic programming, or greedily for many tables.
//  5. Column pruning (rewrite_prune) removes unused columns, and the operators that only they needed.
//  6. Distribution (distribute*) chooses indexes and join methods, and splits the plan into fragments that run where the
//     rows are. A limit or a cursor passes its order and its number of rows down (distribute_order*), and a subquery that
//     needs few of its matches seeks for each outer row (distribute_seek). It then adds runtime Bloom filters.
//
// The stages share cardinality estimates (estimate*), derived keys (rewrite_uniqueness), and the rules for volatile functions
// (rewrite_volatile), for what can fail (expr_failure, rewrite_guards), for shared rows (rewrite_shared), for row locks
// (rewrite_lockrows) and for the order of sorted subqueries (rewrite_order). Statistics never affect a result.
//
// # Compatibility
//
// Nodes of different versions exchange fragments as gob, which identifies an operator by a name such as "*plan.Scan". So this
// package must keep its name, and package released lists the types and fields that each cluster format knows.
//
// # Tests
//
// The scripts in testdata show plans after each stage; go test -rewrite updates them. The tests of package exec compare the
// results of optimized plans with those of package naive.
//
// # References
//
//   - Selinger et al., Access Path Selection in a Relational Database Management System, 1979.
//   - Galindo-Legaria and Joshi, Orthogonal Optimization of Subqueries and Aggregation, 2001.
//   - Neumann and Kemper, Unnesting Arbitrary Queries, 2015.
//   - Graefe, Encapsulation of Parallelism in the Volcano Query Processing System, 1990.
package plan
