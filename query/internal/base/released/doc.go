// Package released lists the parts of query plans that the nodes of each cluster format support: types, fields,
// enumerators and functions.
//
// Nodes send each other plan fragments as gob, which silently drops unknown fields. So a fragment with a part that
// the cluster's format does not have must not be sent: the node reads the rows and runs the fragment itself. New
// parts need no entry here. The files never change: each has the parts of the first release of its format. That
// release adds the file, and from then on a new part needs a higher meta.Format:
//
//	go test ./query/internal/executor/exec -run TestWireFormat -describe ../internal/base/released/7.txt
//
// A function is sent as its place among the overloads in these lists. So a line that ends in "removed" and a number keeps the place of
// an overload that no node sends any more.
//
// Stored SQL can also name what only the client's node evaluates: the functions of the system catalog. catalog.txt has
// them with their first formats, and each release appends its own.
package released
