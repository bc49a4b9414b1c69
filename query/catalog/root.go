package catalog

import (
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Home begins all keys of the catalog.
const Home = "\x01"

// The parts of Home. The first database has the keys that begin with a lower-case letter, so that a cluster from before
// multiple databases need not be rewritten.
const (
	clusterKeys  = Home + "C/" // of the cluster
	databaseKeys = Home + "D/" // of each other database, by its ID
	firstKeys    = Home + "a"  // lower bound of the first database's keys
)

// A Root is the location of a database's catalog: the common prefix of its keys.
type Root struct {
	id     uint32
	prefix string
	// versionKey has the schema's version. definitionsKey is written when the database is dropped.
	// Most transactions read the first and hold the second.
	versionKey, definitionsKey string
}

// First is the root of the database that each cluster has from its beginning, whatever its name is.
var First = rootAt(0, Home)

// Cluster is the root of the Directory, which all databases share. Only lease barriers of the Directory are stored below it.
var Cluster = rootAt(0, clusterKeys)

// LoginKeys returns the keys that a login reads first: the versions of the roles, of the Directory and of the first database.
func LoginKeys() []string { return []string{rolesVersionKey, directoryKey, First.versionKey} }

func rootAt(id uint32, prefix string) *Root {
	return &Root{id: id, prefix: prefix, versionKey: prefix + "version", definitionsKey: prefix + "forms"}
}

// RootOf returns the root of a database by its ID.
func RootOf(id uint32) *Root {
	if id == 0 {
		return First
	}
	return rootAt(id, fmt.Sprintf("%s%08x/", databaseKeys, id))
}

// ID returns the ID of the database.
func (r *Root) ID() uint32 { return r.id }

// Subject returns the name under which nodes announce changes of this catalog to each other: its key prefix, or
// "" for the first database.
func (r *Root) Subject() string {
	if r == First {
		return "" // as in releases with a single database
	}
	return r.prefix
}

// Key returns a key below the root: see the package comment for the names.
func (r *Root) Key(name string) string { return r.prefix + name }

// Span returns the key range of the database's catalog. That of the first one also has the remnants of all
// databases: see Remnants.
func (r *Root) Span() meta.Span {
	if r.id == 0 {
		return meta.Span{Start: firstKeys, End: Prefix}
	}
	return meta.Span{Start: r.prefix, End: r.prefix[:len(r.prefix)-1] + "0"} // the character after the slash
}

func (r *Root) tablesPrefix() string         { return r.prefix + "table/" }
func (r *Root) statisticsPrefix() string     { return r.prefix + "statistics/" }
func (r *Root) statisticsVersionKey() string { return r.prefix + "census" }
func (r *Root) barriersPrefix() string       { return r.prefix + "closing/" }
func (r *Root) idBlocksPrefix() string       { return r.prefix + "ids/" }
