// Package storedsql finds the references to objects in the SQL text that the catalog stores, and lays out its expressions.
//
// A relation or a type is identified by its qualified name, which the catalog replaces when the object is renamed. The name of a
// function does not identify it, because overloads share it. So a stored call is pinned: the function's number precedes its qualified
// name, where SQL allows a database.
//
//	"#12".public.fee(50::numeric)
//
// An operator has the number in the name of its schema, because its syntax has no place for a database.
//
//	a OPERATOR("#13.public".%) b
//
// A pin is valid SQL, so it survives each rewrite of the text. Clients must not see it: see [WithoutPins]. Calls of built-in functions
// have no pin and no schema. A call with a schema and no pin is from before format 4, and resolves by its arguments.
package storedsql
