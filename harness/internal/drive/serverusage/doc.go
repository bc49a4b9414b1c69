// Package serverusage measures the servers during a load: their CPU time, the growth of their memory and data, and leaks.
package serverusage
