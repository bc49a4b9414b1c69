// Package source reads the transactions of a load: pgbench scripts with their weights, or a workload, whose tables it prepares.
package source
