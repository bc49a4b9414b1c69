// Package pgbenchcli stands in for the program pgbench: it translates its command line, and prints its progress lines and its report.
package pgbenchcli
