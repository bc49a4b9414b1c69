package mvcc

import (
	"strings"

	"github.com/phantomdb/phantomdb/consensus/folder"
)

// syncDirBeforeMarker syncs the directory before a marker file is created or removed. It does nothing for other names. An error
// stops the file system.
//
// A marker's name says which MANIFEST Pebble opens. Pebble 2.1.7 creates the MANIFEST,
// creates its marker and removes the old marker, and syncs the directory once, after all
// three. A file system may persist the three in any order, so a power loss before that
// sync can leave a marker without its MANIFEST, with which Pebble does not open, or no
// marker at all, which Pebble takes for an empty store.
//
// Remove the call in Create when go.mod has a Pebble whose atomicfs.Marker syncs the
// directory before it moves (SyncDir, cockroachdb/pebble#5915), and the call in Remove
// when Marker.Move also syncs it between the new marker and the removal of the old one.
func (s *failStopFS) syncDirBeforeMarker(name string) {
	if s.stopped.Load() || !strings.HasPrefix(s.PathBase(name), "marker.") {
		return
	}
	s.stop(folder.Sync(s.FS, s.PathDir(name)))
}
