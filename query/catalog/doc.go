// Package catalog stores the schema: tables with their columns, keys and indexes, and how
// their rows are distributed over the shards of the cluster.
//
// It is not meant for applications, and can change in any release.
//
// # Sharding
//
// Tables that are sharded by columns of the same types into the same number of buckets form a group.
// A bucket has the rows of all tables of its group whose sharding columns hash to it. It is one span
// of keys, always within one shard, so tables that are joined by their sharding columns are joined
// bucket by bucket, each on its own node. By default one shard has all tables until it grows too
// large. All keys are
//
//	prefix | group (4) | bucket (2) | table (4) | index (2) | columns, as package row writes them
//
// A table that is sharded by range, or not at all, is a group of one bucket, which may be split
// anywhere. That is the default, unless the key begins with a tenant: see [Table.SetAutoSharding]. The indexes of such a table that
// begin otherwise are in the group's [OrderedBucket].
//
// # Databases
//
// A cluster has a [Directory] of databases. Each has a [Root], below which its catalog is, and ids of tables and
// groups that no other database has (see [Schema.Reserve]); so its rows are contiguous key spans too.
// [LoadDirectory], [Root.Span], [Root.Rows] and [Table.Keys] return the keys of a database or a table:
//
//	d, err := catalog.LoadDirectory(ctx, tx, nil)   // in a transaction
//	root := d.Databases["shop"].Root()
//	root.Span()                                     // the keys of its catalog
//	spans, err := root.Rows(ctx, tx)                // the keys of its rows
//	schema, err := root.Load(ctx, tx, nil)          // its tables
//	schema.Tables["customer"].Keys(bucket)          // the keys of one, of each of its Group.Buckets
//	schema.Tables[QualifiedName("app", "customer")] // one of another namespace than public
//
// All keys of the catalog begin with [Home]:
//
//	a-z...                the first database, whose ID is 0
//	D/ID/...              another database; the keys below are the same as for the first one after Home
//	    version           number of schema changes, and the next free IDs
//	    forms             written when the database is dropped; transactions hold it until they commit
//	    changes/...       which definitions each version has changed
//	    table/NAME        a table of the namespace public
//	    object/           KIND/NAMESPACE 0x00 NAME: sequences, functions, types, and tables of other namespaces.
//	                      schema/NAME is a Namespace, and extension/NAME an Extension
//	    sequence/ID       the state of a sequence
//	    ids/ID            a block of IDs that belongs to the database
//	    temporary/TOKEN/  the definitions that only one session sees, below their usual keys
//	    closing/..., closing0/...  lease barriers, and the gates of table locks
//	    lock/NUMBER, name/..., fence/NODE  no values: the locks of tables and of names, and what a node's writers hold
//	    analysis/ID       no value: the lock of the node that analyzes a table automatically
//	    statistics/ID     of a table; census is their epoch, and census/... says which tables each epoch has changed
//	form/ID, form/ID/2    written when a table changes; transactions hold one for the tables that they use
//	remnant/...           dropped tables and indexes of all databases whose rows have yet to be removed
//	advisory/...          advisory locks and notifications of all databases, and [LongLeasesKey]
//	C/version             number of changes of the directory, and the policy for unknown database names
//	C/database/NAME       a database
//	C/ids, C/owner/ID     the next free block of IDs, and the owner of each block
//	C/closing/...
//	C/role/version        number of changes of roles, and the next OID
//	C/role/id/OID         a role, which all databases share
//
// In a cluster whose format is 1 there is only the first database, whose keys begin with a lower-case letter. Releases
// without multiple databases read and write these keys.
//
// # Namespaces
//
// A [Namespace] is a schema in the sense of CREATE SCHEMA. The maps of a Schema and ForeignKey.References have tables by their QualifiedName,
// which in [PublicNamespace] is the name alone. [Schema.Lookup] resolves a name in a statement by the search path of
// [Schema.WithSearchPath].
//
// # Versions
//
// A [Schema] is one version of a database's catalog. It is immutable: a statement uses the same Schema throughout.
//
// # Statistics
//
// A [StatisticsCollector] computes the [Statistics] of a table for the optimizer. They are stored separately from the
// schema, with a version of their own, because they do not affect results.
package catalog
