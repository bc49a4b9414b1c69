// Package inheritance relates a partitioned or inherited table to the tables below it: which partitions it has, how their rows appear
// as its own, and which of their indexes and constraints stand for its own.
//
// Children are ordinary tables. Only the names of their parents are stored; the rest is derived from equal names and definitions.
package inheritance
