// Package notify implements LISTEN and NOTIFY across a cluster.
//
// Notifications are rows of the catalog that the sender's transaction writes, so they are delivered if and only if it commits, even if
// the sender's node dies then. Each node has one [Queue], which reads these rows and delivers them.
//
// Each session has one [Mailbox]. At a commit the session calls, in this order:
//
//	PrepareToListen  registers it for its new channels, which can fail
//	Write            adds the notifications to the transaction
//	Flush            after the commit: applies LISTEN and UNLISTEN, and wakes all nodes
//
// Discard follows the end of any transaction.
package notify
