// Package pgwire implements PostgreSQL's frontend/backend protocol, version 3.0, so that psql, pgbench
// and drivers can connect to an engine.
//
// A [Server] accepts connections from listeners and creates a query.Session for each. It supports simple
// queries with several statements, extended queries with pipelining, parameters and results as text and in
// binary, COPY as text, CSV and in binary in both kinds of queries, cancel requests, and errors with the
// SQLSTATE, position and hint of package sqlstate. Clients that ask for a later minor version get 3.0.
//
// # Authentication
//
// Users authenticate by SCRAM-SHA-256 (RFC 7677); the server only stores a [Secret] of the password. The
// password of a role in the cluster has precedence over Options.Password. Without Options.Password clients
// need no password, and Serve refuses listeners that other machines can reach. With Options.TLS, clients on
// other machines must use TLS, and can bind the authentication to the server's certificate
// (SCRAM-SHA-256-PLUS) if there is exactly one.
//
// # Concurrency
//
// A Server is safe for concurrent use. Each connection has one goroutine.
package pgwire
