package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/consensus/folder"
)

// savedMembersName is the file with the addresses of the other nodes that SetAside writes.
const savedMembersName = "members.json"

// nodeFiles are the files and folders of a node in its directory, in the order in which SetAside
// moves them. The log is first, so that its absence reveals an interruption. The identity is last,
// because a node without one would rejoin and use the files that remain.
var nodeFiles = []string{logFolderName, "stores", "meta", lostFolderName, viewFileName, identityName}

const logFolderName = "log"

// SetAside moves a node's damaged files into a subfolder of dir. At its next start the node rejoins
// its cluster with an empty folder, even if its options would create a cluster. The node must not
// run meanwhile. After an interruption, the node does not start until SetAside is called again.
func SetAside(fs vfs.FS, dir, into string) error {
	id, err := readIdentity(fs, dir)
	if err != nil {
		return err
	}
	if id.Node == 0 {
		return fmt.Errorf("cluster: %s is not the data directory of a node", dir)
	}
	target := fs.PathJoin(dir, into)
	// The members come first: without them a node with an empty folder could create a new cluster.
	if !isPartlySetAside(fs, dir) {
		if err := saveMembers(fs, dir, id); err != nil {
			return err
		}
	}
	if err := fs.MkdirAll(target, 0o750); err != nil {
		return err
	}
	if err := folder.Sync(fs, dir); err != nil {
		return err
	}
	for _, name := range nodeFiles {
		if err := moveDurably(fs, dir, target, name); err != nil {
			return fmt.Errorf("cluster: set %s aside: %w", name, err)
		}
	}
	return nil
}

// saveMembers stores the addresses of the other nodes, from the node's view.
func saveMembers(fs vfs.FS, dir string, id identity) error {
	v := new(clusterView)
	v.init(fs, dir)
	if err := v.load(); err != nil {
		return fmt.Errorf("cluster: read the addresses of the other nodes: %w", err)
	}
	var members []string
	for _, n := range v.state.Load().Nodes() {
		if n.ID != id.Node && n.Address != "" {
			members = append(members, n.Address)
		}
	}
	if len(members) == 0 {
		return fmt.Errorf("cluster: %s belongs to the only node of its cluster: no other node has its data; restore a backup", dir)
	}
	b, err := json.Marshal(members)
	if err != nil {
		return err
	}
	return folder.ReplaceFile(fs, dir, savedMembersName, b)
}

// moveDurably moves a file or folder, if it exists, and syncs both directories.
func moveDurably(fs vfs.FS, from, to, name string) error {
	if _, err := fs.Stat(fs.PathJoin(from, name)); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := fs.Rename(fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
		return err
	}
	if err := folder.Sync(fs, to); err != nil {
		return err
	}
	return folder.Sync(fs, from)
}

// isPartlySetAside reports whether SetAside has moved the log out of a directory that still has an
// identity. The node must not start then: it has forgotten its votes.
func isPartlySetAside(fs vfs.FS, dir string) bool {
	if _, err := fs.Stat(fs.PathJoin(dir, savedMembersName)); err != nil {
		return false
	}
	_, err := fs.Stat(fs.PathJoin(dir, logFolderName))
	return errors.Is(err, os.ErrNotExist)
}

// useSavedMembers makes a node whose files were set aside rejoin its former cluster: it clears o.Init, and puts the saved
// addresses at the front of o.Join. Without saved addresses it does nothing.
func (o *Options) useSavedMembers() error {
	b, err := folder.ReadFile(o.FS, o.FS.PathJoin(o.Dir, savedMembersName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var members []string
	if err == nil {
		err = json.Unmarshal(b, &members)
	}
	if err != nil {
		return fmt.Errorf("cluster: %s: %w", o.FS.PathJoin(o.Dir, savedMembersName), err)
	}
	o.Init, o.Join = 0, append(members, o.Join...)
	return nil
}
