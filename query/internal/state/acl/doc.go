// Package acl decides what a role may do, by PostgreSQL's rules for owners, grants and inherited roles.
//
// An [Authority] is a role with all roles whose privileges it inherits, computed from one version of the cluster's roles. Its Require
// methods return PostgreSQL's errors. [Identity] is the part of a session that chooses the Authority: by the login, SET ROLE, and the
// [SecurityContext] of a SECURITY DEFINER function or a foreign key action.
//
// Package catalog stores the privileges, and package ddl changes them.
package acl
