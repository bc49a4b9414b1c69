// Package inheritance relates a partitioned or inherited table to the tables below it: which partitions it has, how their rows appear
// as its own, and which of their indexes and constraints stand for its own.
//
// Children are ordinary tables that store the names of their parents. A column or a check belongs to those of the same name in the
// parents, and says whether the child also declares it. An index, a foreign key or a trigger of a partition stores a link to its parent's.
package inheritance
