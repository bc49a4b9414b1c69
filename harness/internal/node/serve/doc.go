// Package serve implements phantom serve: a node with its SQL listener, its configuration and its HTTP routes (status page,
// metrics, readiness and administration). It also implements phantom version, which names the formats that a node reads.
package serve
