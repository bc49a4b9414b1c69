// Package probe implements phantom probe: it writes and reads one row per node of a running database at a low, fixed rate, and
// checks availability, latency, staleness and durability against service levels. It works with any server that speaks
// PostgreSQL's protocol.
package probe
