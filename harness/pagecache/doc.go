// Package pagecache is test support: it is a file system in
// memory that forgets what Linux forgets when a sync fails.
//
// It is not meant for applications, and can change in any release.
//
// A process reads and writes the cache. A sync that succeeds copies the pages that were
// written since the last sync to the disk. A sync that fails marks them clean and copies
// nothing: they can still be read, and no later sync writes them ("Can Applications
// Recover from fsync Failures?", Rebello and others, USENIX ATC 2020). [FS.PowerLoss]
// shows what the disk has.
//
// Names are durable at once. For lost names and torn writes use vfs.NewCrashableMem.
//
// An FS is safe for concurrent use. Its methods that set a fault may be called at any time.
package pagecache
