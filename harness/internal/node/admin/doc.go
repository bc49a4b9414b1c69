// Package admin implements the commands that administer a cluster: backup, restore, repair, remove, upgrade, cert and user.
//
// Backup and restore connect to the SQL addresses of nodes, and remove and upgrade to an HTTP address, where package serve
// answers. Repair, cert and user only read and write files.
package admin
