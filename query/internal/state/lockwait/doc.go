// Package lockwait acquires row and schema locks under lock_timeout.
//
// The timeout travels in the statement's context, so the code that locks needs no session. It limits each request by itself, as in
// PostgreSQL, and its expiry is SQLSTATE 55P03.
package lockwait
