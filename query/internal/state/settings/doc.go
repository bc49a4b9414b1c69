// Package settings implements the configuration parameters of a session: SET, RESET, SHOW and pg_settings.
//
// definitions.go lists the parameters with their defaults and checks. unused.txt lists those of PostgreSQL that clients may set
// and that have no effect here. A value that would change results is applied or refused: TestNothingIsIgnored in package query lists each.
// A name with a dot is a client's own parameter, and accepts any value.
//
// privilege.go says which parameters need a superuser. The role is checked wherever a value enters, and never where it is used, because that
// may be in another role's function.
//
// [Values] is an immutable set of parameters, so a savepoint or another session's view of it costs one pointer. [State] holds those of one
// session, and undoes changes when a statement, a savepoint or a transaction ends.
//
// Some parameters change how values become text (DateStyle, IntervalStyle, TimeZone, extra_float_digits). [Output] applies them to a value.
// [TextStyle] rewrites a plan for them, so that other nodes need no settings to run its fragments. They are part of the plan cache's key:
// see [Values.AppendPlanKey].
package settings
