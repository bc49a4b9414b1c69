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

// SetAside moves a node's damaged files into a subfolder of dir. At its next start the node rejoins
// its cluster with an empty folder, even if its options would create a cluster. The node must not
// run meanwhile.
func SetAside(fs vfs.FS, dir, into string) error {
	id, err := readIdentity(fs, dir)
	if err != nil {
		return err
	}
	if id.Node == 0 {
		return fmt.Errorf("cluster: %s belongs to no node", dir)
	}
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
		return fmt.Errorf("cluster: %s belongs to the only node of its cluster: no other node has its data", dir)
	}
	b, err := json.Marshal(members)
	if err != nil {
		return err
	}
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	if err := fs.MkdirAll(fs.PathJoin(dir, into), 0o750); err != nil {
		return err
	}
	if err := folder.ReplaceFile(fs, dir, savedMembersName, b); err != nil { // first: without it a node with an empty folder could create a new cluster
		return err
	}
	for _, name := range names {
		if name == savedMembersName || name == into || !nodeFiles[name] {
			continue
		}
		if err := fs.Rename(fs.PathJoin(dir, name), fs.PathJoin(dir, into, name)); err != nil {
			return fmt.Errorf("cluster: set %s aside: %w", name, err)
		}
	}
	return nil
}

// nodeFiles are the files and folders of a node in its directory.
var nodeFiles = map[string]bool{identityName: true, viewFileName: true, lostFolderName: true, "log": true, "stores": true, "meta": true}

// useSavedMembers makes a node whose files were set aside rejoin its former cluster.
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
