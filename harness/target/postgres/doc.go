// Package postgres starts a private PostgreSQL server, the reference for differential tests and benchmarks.
//
// It is not meant for applications, and can change in any release.
//
// It needs the server's programs, in PATH or where Debian, Homebrew and the macOS installer put them, and downloads
// nothing. A server has one folder, listens only on a Unix socket in it, and ends with Close.
package postgres
