// Package redact removes passwords and row values from reports and errors.
package redact
