package system

import (
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Fact is a property of the session that runs a statement. Plans are shared by all sessions, so they read
// facts from hidden parameters.
type Fact byte

// The facts. Facts that are tables are encoded by function.Table.
const (
	User Fact = iota + 1
	DatabaseName
	// CurrentSchema is the schema in which a table without a schema name is created, and CurrentSchemas is the
	// search path.
	CurrentSchema
	CurrentSchemas
	// Backend is the process ID by which a client cancels the session's statement.
	Backend
	// ServerPort and ClientPort are null for connections that are not TCP.
	ServerPort
	ClientPort
	// Set is a table of the settings that the session has changed, by name.
	Set
	// Settings, Statements and Cursors are the rows of system relations: see [Relation.FactsOf].
	Settings
	Statements
	Cursors
	_ // keeps the numbers of the later facts
	// Databases are the rows of pg_database.
	Databases
	// CopyProgress and IndexProgress are the rows of the relations that report the progress of statements.
	CopyProgress
	IndexProgress
	// StatementTime is when the session has received the statement.
	StatementTime
	SessionUser
	// Roles are the roles of the cluster, with that of the session: see [View].
	Roles
	// Channels are those on which the session listens, as an array.
	Channels
	// The rows of relations that show what the node does.
	Activity
	DatabaseStatistics
	TableStatistics
	StatementStatistics
	StatementInfo
	Locks
	Encryption
	GSSAPI
	Conflicts
	// TimeZones are the rows of pg_timezone_names.
	TimeZones
	// RowEstimates are the numbers of rows of tables: see EncodeRowEstimates.
	RowEstimates
	// NodeStart is when the node has started.
	NodeStart
	// ServerAddress and ClientAddress are null for connections that are not TCP.
	ServerAddress
	ClientAddress
	// IndexStatistics are the rows of pg_stat_user_indexes.
	IndexStatistics
	// TimeStatistics and NodeStatistics are the rows of phantom_stat_time and phantom_stat_nodes.
	TimeStatistics
	NodeStatistics
	// The other facts are the rows of relations about roles.
	roleRows
	userRows
	groupRows
	memberRows
	secretRows
	shadowRows
	roleSettingRows
	enabledRoleRows
	applicableRoleRows
	sharedCommentRows
)

// Type returns the type of the fact's value.
func (f Fact) Type() value.Type {
	if t, ok := factTypes[f]; ok {
		return t
	}
	return text
}

// factTypes has the facts whose type is not text.
var factTypes = map[Fact]value.Type{
	User: name, SessionUser: name, DatabaseName: name, CurrentSchema: name, CurrentSchemas: names, Backend: {Kind: value.Int4},
	ServerPort: {Kind: value.Int4}, ClientPort: {Kind: value.Int4}, ServerAddress: {Kind: value.Inet}, ClientAddress: {Kind: value.Inet},
	StatementTime: {Kind: value.TimestampTZ}, NodeStart: {Kind: value.TimestampTZ}, Channels: value.ArrayOf(text),
}

// FactsWithoutSession returns the values of facts for a statement that runs without a session.
func FactsWithoutSession(list []Fact) []value.Value {
	values := make([]value.Value, len(list))
	for i, f := range list {
		switch f {
		case Roles:
			values[i] = (&View{Roles: catalog.NewRoles(), Role: catalog.FirstRole}).Encode()
		case User, SessionUser:
			values[i] = value.NewText(Owner)
		case DatabaseName:
			values[i] = value.NewText(Database)
		case CurrentSchema:
			values[i] = value.NewText(Public)
		case CurrentSchemas:
			values[i] = value.NewArray([]value.Value{value.NewText(Public)})
		case Channels:
			values[i] = value.NewArray(nil)
		case Databases:
			values[i] = function.Table((&View{Roles: catalog.NewRoles()}).DatabaseRows([]*catalog.Database{{Name: Database}}))
		case Set, Settings, Statements, Cursors, CopyProgress, IndexProgress,
			Activity, DatabaseStatistics, TableStatistics, IndexStatistics, StatementStatistics, StatementInfo, Locks, Encryption, GSSAPI, Conflicts,
			TimeStatistics, NodeStatistics:
			values[i] = function.Table(nil)
		case TimeZones:
			values[i] = function.Table(TimeZoneRows(time.Now()))
		case RowEstimates:
			values[i] = EncodeRowEstimates(nil)
		case NodeStart, ServerAddress, ClientAddress, ServerPort, ClientPort: // null
		case StatementTime:
			values[i], _ = function.MomentOf(time.Now()) // never fails
		default:
			values[i] = function.Table((&View{Roles: catalog.NewRoles(), Role: catalog.FirstRole}).Rows(f))
		}
	}
	return values
}

// functionFacts has the facts that functions without arguments return, by function name.
var functionFacts = map[string]Fact{
	"current_user": User, "current_role": User, "session_user": SessionUser, "user": User,
	"current_database": DatabaseName, "current_catalog": DatabaseName, "current_schema": CurrentSchema,
	"pg_backend_pid": Backend, "inet_server_port": ServerPort, "inet_client_port": ClientPort,
	"statement_timestamp": StatementTime, "pg_postmaster_start_time": NodeStart, "inet_server_addr": ServerAddress, "inet_client_addr": ClientAddress,
}

// FactOf returns the fact that a function returns if it is called with so many arguments.
func FactOf(function string, args int) (f Fact, ok bool) {
	f, ok = functionFacts[function]
	return f, ok && args == 0
}

// RequiredFact returns the fact that a function needs as a hidden last argument, 0 for most functions.
func RequiredFact(function string) Fact {
	if needsRolesFact(function) {
		return Roles
	}
	switch function {
	case "current_schemas":
		return CurrentSchemas
	case RowEstimate:
		return RowEstimates
	}
	return 0
}

// FactsOf returns the fact that has the relation's rows. It is 0 if the rows do not depend on the session.
func (r *Relation) FactsOf() Fact { return relationFacts[r.Schema+"."+r.Name] }

var relationFacts = map[string]Fact{
	Catalog + ".pg_settings": Settings, Catalog + ".pg_prepared_statements": Statements, Catalog + ".pg_cursors": Cursors,
	Catalog + ".pg_stat_activity": Activity, Catalog + ".pg_stat_database": DatabaseStatistics, Catalog + ".pg_locks": Locks,
	Catalog + ".pg_stat_user_tables": TableStatistics, Catalog + ".pg_stat_all_tables": TableStatistics,
	Catalog + ".pg_stat_user_indexes": IndexStatistics, Catalog + ".pg_stat_all_indexes": IndexStatistics,
	Catalog + ".pg_stat_statements": StatementStatistics, Catalog + ".pg_stat_statements_info": StatementInfo,
	Catalog + ".phantom_stat_time": TimeStatistics, Catalog + ".phantom_stat_nodes": NodeStatistics,
	Catalog + ".pg_database": Databases, Catalog + ".pg_stat_progress_copy": CopyProgress, Catalog + ".pg_stat_progress_create_index": IndexProgress,
	Catalog + ".pg_roles": roleRows, Catalog + ".pg_user": userRows, Catalog + ".pg_group": groupRows, Catalog + ".pg_auth_members": memberRows,
	Catalog + ".pg_authid": secretRows, Catalog + ".pg_shadow": shadowRows, Catalog + ".pg_db_role_setting": roleSettingRows,
	Catalog + ".pg_stat_database_conflicts": Conflicts,
	Catalog + ".pg_stat_ssl":                Encryption, Catalog + ".pg_stat_gssapi": GSSAPI, Catalog + ".pg_timezone_names": TimeZones, Catalog + ".pg_shdescription": sharedCommentRows,
	Information + ".enabled_roles": enabledRoleRows, Information + ".applicable_roles": applicableRoleRows,
}

// Fact returns the fact that replaces every value of the column, such as the name of the current user. It is 0
// for most columns.
func (c *Column) Fact() Fact { return columnFacts[c.Name] }

// columnFacts has the columns whose value is the same in all rows and depends on the session.
var columnFacts = map[string]Fact{
	"catalog_name": DatabaseName, "table_catalog": DatabaseName, "constraint_catalog": DatabaseName, "udt_catalog": DatabaseName,
	"specific_catalog": DatabaseName, "routine_catalog": DatabaseName, "type_udt_catalog": DatabaseName, "trigger_catalog": DatabaseName,
	"event_object_catalog": DatabaseName, "sequence_catalog": DatabaseName,
	"stats_reset": NodeStart,
}
