// Package candidates proposes indexes for a statement, from its filters, joins and orderings. It estimates nothing: the caller measures.
//
// A candidate has the columns that are compared for equality first, and then one that has a range, or those of the ordering. Columns are
// followed through subqueries, WITH queries and views, but not into functions.
package candidates
