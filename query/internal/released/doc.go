// Package released lists the parts of query plans that the nodes of each cluster format support: types, fields,
// enumerators and functions.
//
// Nodes send each other plan fragments as gob, which silently drops unknown fields. So a fragment with a part that
// the cluster's format does not have must not be sent: the node reads the rows and runs the fragment itself. New
// parts need no entry here. The files never change: 1.txt has the parts of 0.1.0, and 2.txt those of 0.2.0. The first
// release of a format adds its file, and from then on a new part needs a higher meta.Format:
//
//	go test ./query/exec -run TestWireFormat -describe ../internal/released/3.txt
package released
