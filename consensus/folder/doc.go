// Package folder manages a node's data directory through a vfs.FS, in which tests inject
// faults: it locks the directory by any of its paths, replaces files atomically, and syncs the directory's entries.
//
// It is not meant for applications, and can change in any release.
//
// The lock of vfs.Default excludes other processes. Within a process it compares paths as strings,
// so a symbolic link or a relative path bypasses it. Worse, POSIX releases a process's lock on a
// file when any of its descriptors of that file is closed, so the second user would also end the
// lock of the first.
package folder
