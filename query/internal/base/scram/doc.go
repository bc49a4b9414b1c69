// Package scram implements SCRAM verifiers (RFC 5802): what a server stores instead of a password. A verifier is
// enough to check the password, but not to log in elsewhere.
package scram
