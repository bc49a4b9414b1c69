// Package tpch generates tables like those of the TPC-H benchmark, at any scale factor.
//
// The data are derived from TPC-H, and results are not comparable to TPC results. Tables, keys and the dependencies
// between columns are those of the public specification, so that predicates have the same selectivity: a third of the
// customers have no orders, each part has four suppliers, prices depend on the part, and the dates, flags and states
// of an order are consistent. Texts and random numbers differ.
//
// The rows depend only on the seed and the scale. They are generated one by one, so the tables need not fit in
// memory. At scale 1 there are 8.7 million rows, about 1 GB.
//
// The queries are in testdata/tpch.sql of package query.
package tpch
