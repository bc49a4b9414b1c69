// Package migration applies a migration to a copy of a database, and lets its caller observe each statement.
package migration
