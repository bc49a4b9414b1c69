// Package dbcopy copies the user's database to a server on which a command may load it, change its schema and change its settings.
//
// A copy of PostgreSQL on a scratch server has the source's name, locale, roles, grants, settings and planner statistics, so that a statement
// has the same plan and the same rights. It lacks the dead rows. A copy of PhantomDB is a restored backup. A clone is a copy that the user has made.
//
// # Promises
//
//   - The user's database is only read. So is the user's server, unless it is disposable: it then gets databases whose names begin with
//     phantom_tune, and other settings, until the copy is closed.
//   - The address may be a pooler's: no setting or prepared statement outlives its transaction on the source.
//   - The dump gives way to a session that waits for its locks.
//   - A scratch PostgreSQL cannot connect out: see package outbound. On other servers, the outward paths that the catalog shows are cut.
//   - No clone is written to unless all are marked as disposable, and the source is not. Nothing else on a clone's server changes.
//   - A privilege, a program or disk space that is missing is named before any data is read.
//   - A copy is never more open than its source. A scratch PostgreSQL listens only on a socket that other users cannot reach, and a scratch
//     node has a password that only this process knows.
//   - The data of a scratch server is removed even if this process is killed.
package dbcopy
