// Package schemadiff reads the objects of a database, compares two states of them, and finds those that a statement may reach.
//
// Each property that can change by itself is an object of its own, such as the default of a column or one grant. Objects are matched by
// their names, as an application finds them: a renamed column is one that is dropped and one that is added.
package schemadiff
