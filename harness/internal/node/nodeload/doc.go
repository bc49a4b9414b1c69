// Package nodeload runs operations of the layers below SQL inside a node, for phantom validate --hosts. No client can send these.
//
// A node with --test-load reads one [Request] per line of its standard input, and answers each with a [Reply], as JSON. So only the
// process that has started the node can ask, and no port is opened. The operations create shards of their own, which stay.
package nodeload
