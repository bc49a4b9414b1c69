package settings

import (
	"slices"
	"strings"
)

// superuserOnly are the settings that PostgreSQL reserves for superusers. Those with an effect here turn off constraints, or decide what the
// node logs.
var superuserOnly = strings.Fields(`allow_in_place_tablespaces allow_system_table_mods backtrace_functions commit_delay compute_query_id
	deadlock_timeout debug_discard_caches dynamic_library_path ignore_checksum_failure jit_dump_bitcode lc_messages lo_compat_privileges
	log_duration log_error_verbosity log_executor_stats log_lock_waits log_min_duration_sample log_min_duration_statement
	log_min_error_statement log_min_messages log_parameter_max_length log_parser_stats log_planner_stats log_replication_commands log_statement
	log_statement_sample_rate log_statement_stats log_temp_files log_transaction_sample_rate max_stack_depth session_preload_libraries
	session_replication_role temp_file_limit track_activities track_counts track_functions track_io_timing track_wal_io_timing
	update_process_title wal_compression wal_consistency_checking wal_init_zero wal_recycle zero_damaged_pages`)

// A Lifetime says how long an assignment lasts.
type Lifetime bool

// The lifetimes of assignments.
const (
	// InSession is that of SET, set_config, the startup message, and a call of a function with a SET clause.
	InSession Lifetime = false
	// InCatalog is that of the settings that DDL stores for a role, a database or a function.
	InCatalog Lifetime = true
)

// NeedsSuperuser reports whether only a superuser may set or reset a setting. As in PostgreSQL, that includes storing a custom setting, which an
// extension could later give a meaning.
func NeedsSuperuser(name string, l Lifetime) bool {
	_, isBuiltIn := byName[name]
	return slices.Contains(superuserOnly, name) || (l == InCatalog && !isBuiltIn)
}

// Replica is the value of ReplicationRole that turns off foreign keys and ordinary triggers.
const Replica = "replica"

// AsDefault returns a value that has passed Check in the form that a role or a database stores.
//
// Releases up to 0.5.0 let any role store Replica, always in lower case. Upper case says that a superuser has stored it. They read that too.
func AsDefault(name, text string) string {
	if IsUnvetted(name, text) {
		return strings.ToUpper(text)
	}
	return text
}

// IsUnvetted reports whether a default of a role or a database needs a superuser, but may be from another role: see AsDefault.
func IsUnvetted(name, stored string) bool { return name == ReplicationRole && stored == Replica }
