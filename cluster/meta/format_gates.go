package meta

// The format gates of all layers: the first cluster format in which every node can read, replay and enforce a feature. Until
// the cluster has that format, a node does without the feature or refuses it. The parts of query plans are listed by release
// instead, in query/internal/base/released. docs/reference/formats.md says what each format gives to users.
const (
	formatUnusedIDs     = 2 // ranges of unused IDs are stored as records; before, a new ID must be above all others
	FormatReadCommitted = 2 // keys are validated from timestamps of their own; before, READ COMMITTED is serializable
	FormatPush          = 2 // status requests contain a read timestamp
	FormatLargeRecovery = 2 // recovery handles any number of keys in a shard; older nodes fail for good on too many latches
	FormatFill          = 2 // the commands that fill and clear a span
	FormatLargeValues   = 2 // large values are stored out of line
	FormatWideValues    = 2 // numerics of more than 38 digits, years outside 1 to 9999, and infinity
	FormatTypes         = 2 // uuid and the later types, enums, domains, composite types and generated columns
	FormatAllDefaults   = 2 // column defaults beyond those that 0.1.0 can compute
	FormatDatabases     = 2 // several databases, and roles
	FormatNamespaces    = 2 // schemas other than public
	FormatConstraints   = 2 // checks and foreign keys, which older nodes would not enforce
	FormatSequences     = 2 // sequences
	FormatViews         = 2 // views, functions and triggers
	FormatDataPrograms  = 2 // the programs that collect statistics and read backups on the node that has the rows

	FormatClockSample     = 3 // a node names the slowest clock that it knows
	FormatForgetBatch     = 3 // a request also removes the records of other transactions
	FormatReadLog         = 3 // a program returns the spans that it has read
	FormatCommitLeases    = 3 // a write request limits its commit timestamp, so that holders of advisory locks commit only within their lease
	FormatLockTables      = 3 // a shard's log names its lock table, so locks stay exclusive across leader changes
	FormatTableVersions   = 3 // changes of definitions are logged, and each table has version keys of its own
	FormatExactLeases     = 3 // each node ends all schema leases before it changes an existing definition
	FormatFunctionOptions = 3 // SECURITY DEFINER, SET and the privilege EXECUTE
	FormatStoredSQL       = 3 // transition tables, triggers on TRUNCATE, NULLS NOT DISTINCT, keys of jsonb and interval, all immutable functions in definitions
	FormatFingerprint     = 3 // the program that computes a table's fingerprint
	FormatTail            = 3 // the program that finds the last rows of a span

	FormatMutableChecks   = 4 // a check calls a function that cannot be inlined: in a domain any, in a table one that is not IMMUTABLE
	FormatPinnedCalls     = 4 // stored SQL calls a function by its number; older nodes would resolve the name again
	FormatWholeTypes      = 4 // stored values of bpchar and of OID types, domains in functions, and all rules for collations in a table's definitions
	FormatLockModes       = 4 // table locks that DML takes on its node, four row lock modes, concurrent DDL, temporary tables in their session
	FormatDividedBuckets  = 4 // a shard begins inside a hash bucket
	FormatOrderedTables   = 4 // new tables and indexes are ordered by default, also the indexes of hashed tables; a fragment answers in several parts
	FormatRowBatches      = 4 // a request reads the values of many keys, also with their locks; a program reads the writes that its call carries; calls share a request
	FormatForwarding      = 4 // a node runs a transaction for another node's client, and commits a receipt with it
	FormatPiggyback       = 4 // requests to shards and their replies carry other calls; the reply to a commit says that its locks are released
	FormatReadBarriers    = 4 // a leaseholder tells from which log index a follower has all writes up to a timestamp
	FormatHealthChecks    = 4 // nodes pad heartbeats to probe a link, and report slow disks
	FormatCosts           = 4 // the reply of a shard has the round trips and lock waits of its request
	FormatSharedAddresses = 4 // a node starts at the address that another one had

	FormatRiders       = 5 // the record of a commit and the resolution of its intents ride in the command of another write
	FormatLazyIntents  = 5 // a store writes its intents, records and position only at checkpoints, so its versions can be ahead of them
	FormatSharedSpaces = 5 // the replica of a shard that was split off has its versions under the key prefix of its parent
	FormatAttachments  = 5 // values from 2 KiB on are attachments of their row, in a table of their own in each store
	FormatLockLimit    = 5 // a request locks the first available keys of a list
	FormatNodeRequests = 5 // one request has the calls of a program, or asks for the read barriers, in all shards that a node leads
	FormatRemnantQueue = 5 // dropped tables wait in a queue by time; older nodes would never remove them
	FormatBlockSamples = 5 // the programs that measure a span, and analyze a sample of its blocks
	FormatColumnScans  = 5 // the program that reads some columns of a table for DDL
	FormatIdleShards   = 5 // idle shards close timestamps outside their logs, and raise their GC thresholds only over garbage
	FormatReplicaRole  = 5 // foreign keys that session_replication_role or DISABLE TRIGGER ALL turns off
	FormatExclusions   = 5 // exclusion constraints, and deferrable unique ones
	FormatRegistry     = 5 // extensions, created operators, aggregates and casts, nested domains, and columns with the fields of an interval
	FormatPinnedShards = 5 // a shard's record says whether a user has asked for its start; other small shards merge

	FormatSubqueryOperators = 6 // a view or policy applies any operator to the rows of a subquery; older nodes know only the built-in comparisons
	FormatInheritanceLinks  = 6 // a child's definition says which of its parts it has from a parent; older nodes would lose that
	FormatHeartbeatPauses   = 6 // in a large cluster a heartbeat announces a pause and names late peers, and a watch waits longer
	FormatLeaseRelay        = 6 // a node renews its leases of the catalog through another one
	FormatLogicalSizes      = 6 // a shard's replicated state has the bytes of its rows
	FormatAccounts          = 6 // the response to a call says where its handler has spent the time, and nodes report their resources

	FormatKeySides         = 7 // DISABLE TRIGGER ALL turns off single foreign keys of a table
	FormatDefaultRole      = 7 // a role or a database has a default for the setting role; older nodes would keep the stronger role
	FormatArrayCasts       = 7 // a definition casts an array by more than a plain cast of each element, as to oid[]
	FormatLockingViews     = 7 // the query of a view has FOR UPDATE or FOR SHARE; older nodes would take no locks
	FormatOrderedSequences = 7 // the leaseholder of a sequence hands out its numbers; before, each call is a transaction
	FormatQueryForms       = 7 // a definition has SQL that older nodes cannot bind, such as a row with ALL, or a volatile WITH query that is read twice
	FormatLargeClusters    = 7 // among more than eight nodes, schema leases are longer and the records of commits are removed later
)
