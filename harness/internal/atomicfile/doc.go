// Package atomicfile replaces files of the operating system atomically: write a temporary file, sync it, rename it,
// and sync its folder.
//
// It depends on the standard library only, so that programs without Pebble can use it. A node writes its own files
// through a vfs.FS, with package folder.
package atomicfile
