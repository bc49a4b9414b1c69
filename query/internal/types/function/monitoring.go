package function

import "github.com/phantomdb/phantomdb/query/value"

// The functions that report on the database and its sessions, which the session computes.
const (
	RelationSize      = "pg_relation_size"
	TableSize         = "pg_table_size"
	IndexesSize       = "pg_indexes_size"
	TotalRelationSize = "pg_total_relation_size"
	DatabaseSize      = "pg_database_size"

	CancelBackend    = "pg_cancel_backend"
	TerminateBackend = "pg_terminate_backend"
	BlockingBackends = "pg_blocking_pids"
	ResetStatements  = "pg_stat_statements_reset"
	ResetStatistics  = "pg_stat_reset"
	CPUProfile       = "phantom_cpu_profile"
)

// sizeFunctions return the size of something on disk. They are volatile because the session computes them. Without a session they
// return null.
var sizeFunctions = func() (list []Scalar) {
	none := func(args) (value.Value, error) { return value.Value{}, nil }
	for _, f := range []struct {
		name string
		args kind
	}{
		{RelationSize, kind{value.Int8}}, {RelationSize, kind{value.Int8, text}}, {TableSize, kind{value.Int8}}, {IndexesSize, kind{value.Int8}},
		{TotalRelationSize, kind{value.Int8}}, {DatabaseSize, kind{text}}, {DatabaseSize, kind{value.Int8}},
	} {
		list = append(list, Scalar{Name: f.name, Args: f.args, Result: value.Int8, Volatile: true, Session: true, call: none})
	}
	return list
}()

// IsSize reports whether a function returns the size of something on disk.
func IsSize(name string) bool {
	switch name {
	case RelationSize, TableSize, IndexesSize, TotalRelationSize, DatabaseSize:
		return true
	}
	return false
}

var monitoringFunctions = []Scalar{
	{Name: CancelBackend, Args: kind{value.Int4}, Result: value.Bool, Volatile: true, Session: true},
	{Name: TerminateBackend, Args: kind{value.Int4}, Result: value.Bool, Volatile: true, Session: true},
	{Name: TerminateBackend, Args: kind{value.Int4, value.Int8}, Result: value.Bool, Volatile: true, Session: true},
	{Name: BlockingBackends, Args: kind{value.Int4}, Result: value.Array, Element: value.Int4, Volatile: true, Session: true},
	{Name: ResetStatements, Result: text, OID: typeVoid, Volatile: true, Session: true},
	{Name: ResetStatistics, Result: text, OID: typeVoid, Volatile: true, Session: true},
	{Name: CPUProfile, Args: kind{value.Int8, value.Float8}, Result: value.Bytea, Volatile: true, Session: true},
	{Name: "pg_export_snapshot", Result: text, Volatile: true, Session: true},
}
