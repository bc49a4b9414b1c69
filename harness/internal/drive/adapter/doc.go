// Package adapter starts the programs that translate PostgreSQL's protocol for servers of other systems. A relay gives the other servers
// of a comparison the same hop.
package adapter
