// Package routine has the terms for the routines that are made of other functions: operators, aggregates and casts.
//
// The catalog stores each as a function with a [Form]. So all share overload resolution, the pins of stored SQL, dependencies and backups.
// An operator's name is its symbol. A cast has the name [CastName] in pg_catalog, and its source and target as parameters.
package routine
