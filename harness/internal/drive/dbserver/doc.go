// Package dbserver connects to the nodes of a database, describes the server, and says which of its errors allow a retry.
package dbserver
