package settings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A definition describes a configuration parameter.
type definition struct {
	name        string // as SHOW ALL writes it
	initial     string // default
	description string // for SHOW ALL and pg_settings
	group       string // PostgreSQL's category
	rule
}

// A rule checks the values of a setting.
type rule struct {
	// check returns the value as it is shown, and false if it is invalid. Without check the setting
	// cannot be changed.
	check func(text string) (string, bool)
	// limit returns why a valid value is refused, and what to write instead. It returns "" for a supported value, and may be nil.
	limit     func(text string) (hint string)
	kind      string   // bool, integer, string or enum
	unit      string   // the unit of an integer setting
	low, high string   // the bounds of an integer setting
	values    []string // values of an enum
}

// The categories of settings.
const (
	behaviour           = "Client Connection Defaults / Statement Behavior"
	format              = "Client Connection Defaults / Locale and Formatting"
	preset              = "Preset Options"
	logging             = "Reporting and Logging / What to Log"
	planning            = "Query Tuning / Planner Method Configuration"
	writeAheadLog       = "Write-Ahead Log / Settings"
	legacyCompatibility = "Version and Platform Compatibility / Previous PostgreSQL Versions"
)

// inOrder are all settings in the order of SHOW ALL. Most exist because drivers set or read
// them.
var inOrder = func() []definition {
	list := []definition{
		{"admission_timeout", "1min", "The maximum duration of a large statement's wait for memory. 0 means no limit.", behaviour, timeout},
		{"deadlock_timeout", "1s", "The duration of a statement from which log_lock_waits looks for a wait.", logging, millisecondsFrom(1)},
		{"log_lock_waits", "off", "Whether long waits for locks are logged.", logging, boolRule},
		{"log_min_duration_statement", "-1", "The duration from which statements are logged. -1 logs none.", logging, millisecondsFrom(-1)},
		{"application_name", "", "The name of the client, for statistics and logs.", logging, anyString},
		{"autovacuum", "off", "Always off: old row versions are removed without a vacuum process.", preset, rule{kind: "bool"}},
		{"backslash_quote", "safe_encoding", "Whether a backslash can escape a quote.", legacyCompatibility, oneOf("safe_encoding", "on", "off").only("safe_encoding", "on")},
		{"bytea_output", "hex", "The output format of bytea values.", behaviour, synonyms("hex")},
		{"check_function_bodies", "on", "Whether the body of a new function is checked.", behaviour, boolRule},
		{"client_encoding", "UTF8", "The character set of the client.", format, rule{check: checkEncoding, kind: "string"}},
		{minMessagesSetting, "notice", "The message levels that are sent to the client.", behaviour, rule{check: checkMessageLevel, kind: "enum", values: messageLevels}},
		{"DateStyle", "ISO, MDY", "The display format of dates, and the field order of date input.", format, rule{kind: "string", check: parseDateStyle}},
		{"default_table_access_method", "heap", "The default access method of new tables.", behaviour, synonyms("heap").withKind("string")},
		{"default_tablespace", "", "The default tablespace of new tables.", behaviour, synonyms("", "pg_default").withKind("string")},
		{"default_transaction_isolation", "serializable", "The default isolation level of new transactions.", behaviour, isolation},
		{"default_transaction_read_only", "off", "Whether transactions are read-only by default.", behaviour, boolRule},
		{"extra_float_digits", "1", "The number of digits displayed for floating-point values.", format, intRange(-15, 3)},
		{"fsync", "on", "Always on: COMMIT waits until changes are on disk.", writeAheadLog, rule{kind: "bool"}},
		{"idle_in_transaction_session_timeout", "0", "The maximum idle time in a transaction. 0 means no limit.", behaviour, timeout},
		{"idle_session_timeout", "0", "The maximum idle time outside a transaction. 0 means no limit.", behaviour, timeout},
		{"in_hot_standby", "off", "Always off: every node accepts writes.", preset, rule{kind: "bool"}},
		{"integer_datetimes", "on", "Whether dates and times are stored as integers.", preset, rule{kind: "bool"}},
		{"IntervalStyle", "postgres", "The display format of intervals.", format, oneOf("postgres", "postgres_verbose", "sql_standard", "iso_8601")},
		{"join_filter", "on", "Whether joins push runtime filters down to their scans.", planning, boolRule},
		{"join_strategy", plan.Cheapest.String(), "How joins move rows between shards.", planning, rule{check: checkJoinStrategy, kind: "string"}},
		{"lc_collate", "C", "The collation locale. Strings are sorted in byte order.", preset, rule{kind: "string"}},
		{"lc_ctype", system.CharacterLocale, "The character classification locale. All letters of Unicode have a case.", preset, rule{kind: "string"}},
		{"lc_messages", "C", "The language of messages, which is always English.", format, messageLocaleRule},
		{"lc_monetary", "C", "The locale of monetary amounts.", format, localeRule},
		{"lc_numeric", "C", "The locale of numbers in to_char and to_number.", format, localeRule},
		{"lc_time", "C", "The locale of the names of days and months.", format, localeRule},
		{"log_destination", "stderr", "Where the node writes its log.", logging, rule{kind: "string"}},
		{"logging_collector", "off", "Whether the node writes log files.", logging, rule{kind: "bool"}},
		{MaxConnections, "0", "The maximum number of connections to the node. 0 means no limit.", preset, rule{kind: "integer"}},
		{"max_prepared_transactions", "0", "Always 0: PREPARE TRANSACTION is not supported.", preset, rule{kind: "integer", low: "0", high: "0"}},
		{"lock_timeout", "0", "The maximum duration of a wait for a lock. 0 means no limit.", behaviour, timeout},
		{"max_index_keys", "32", "The maximum number of columns in an index.", preset, rule{kind: "integer", low: "32", high: "32"}},
		{"max_identifier_length", "63", "The maximum length of an identifier, in bytes.", preset, rule{kind: "integer", low: "63", high: "63"}},
		{"read_staleness", "0", "Age of the rows that read-only statements may return, or auto.", behaviour, rule{check: checkStaleness, kind: "string"}},
		{"default_with_oids", "off", "Always off: tables have no OID column.", behaviour, synonyms("off", "false", "no", "0").withKind("bool")},
		{"row_security", "on", "If off, a statement fails if row-level security would apply to it.", behaviour, boolRule},
		{SearchPath, `"` + SessionUser + `", public`, "The schema search order for unqualified names.", behaviour, rule{check: checkSearchPath, kind: "string"}},
		{ReplicationRole, "origin", "If replica, foreign keys and ordinary triggers are off. It is for superusers.", behaviour, oneOf("origin", "replica", "local")},
		{"server_encoding", "UTF8", "The character set of the database.", preset, rule{kind: "string"}},
		{"server_version", function.Version, "The PostgreSQL version that the server is compatible with.", preset, rule{kind: "string"}},
		{"server_version_num", "150000", "The value of server_version as an integer.", preset, rule{kind: "integer", low: "150000", high: "150000"}},
		{"standard_conforming_strings", "on", "Whether string literals treat backslashes literally.", legacyCompatibility, synonyms("on", "true", "yes", "1").withKind("bool")},
		{Forwarding, "on", "Whether a whole transaction may run at the leaseholder of its rows.", behaviour, boolRule},
		{"plpgsql.check_asserts", "on", "Whether ASSERT is checked.", behaviour, boolRule.only("on")},
		{"plpgsql.extra_errors", "none", "The doubtful constructs that are errors.", behaviour, anyString.only("none")},
		{"plpgsql.variable_conflict", "error", "What a name of both a variable and a column means. A function chooses with #variable_conflict.", behaviour, oneOf("error", "use_variable", "use_column").only("error")},
		{"pg_trgm.similarity_threshold", "0.3", "The least similarity for the operator %.", behaviour, fraction()},
		{"pg_trgm.strict_word_similarity_threshold", "0.5", "The least similarity for the operator <<%.", behaviour, fraction()},
		{"pg_trgm.word_similarity_threshold", "0.6", "The least similarity for the operator <%.", behaviour, fraction()},
		{"statement_timeout", "0", "The maximum duration of a statement. 0 means no limit.", behaviour, timeout},
		{"synchronize_seqscans", "on", "Has no effect: scans of a large table do not share their reads.", planning, boolRule},
		{"synchronous_commit", "on", "Has no effect: COMMIT always waits until changes are on disk.", writeAheadLog, oneOf("on", "off", "local", "remote_write", "remote_apply")},
		{"TimeZone", utc, "The time zone for displaying and interpreting timestamps.", format, rule{check: checkTimeZone, kind: "string"}},
		{"track_activity_query_size", "1kB", "The maximum length of a query string in pg_stat_activity.", preset, rule{kind: "integer", unit: "B"}},
		{"transaction_deferrable", "", "Whether the transaction is DEFERRABLE, which has no effect. It is set by SET TRANSACTION.", behaviour, rule{kind: "bool"}},
		{"transaction_isolation", "", "The isolation level of the transaction. It is set by SET TRANSACTION.", behaviour, rule{kind: "enum", values: isolation.values}},
		{"transaction_read_only", "", "Whether the transaction is read-only. It is set by SET TRANSACTION.", behaviour, rule{kind: "bool"}},
		{UnknownDatabases, "", "Connections to a database that does not exist are refused.", preset, rule{kind: "enum", values: []string{"refused", "shared"}}},
		{"xmlbinary", "base64", "How binary values are encoded in XML.", behaviour, oneOf("base64", "hex").only("base64")},
		{"xmloption", "content", "How XML values are parsed.", behaviour, oneOf("content", "document").only("content")},
		{"verify", "off", "Whether results are compared with those of the reference evaluator.", "Developer Options", boolRule},
	}
	list = append(list, unusedSettings()...)
	slices.SortFunc(list, func(a, b definition) int { return strings.Compare(strings.ToLower(a.name), strings.ToLower(b.name)) })
	return list
}()

// UnknownDatabases is a setting of the whole cluster: see catalog.UnknownPolicy.
const UnknownDatabases = "unknown_databases"

// Forwarding is the setting that lets a session's work run at other nodes.
const Forwarding = "statement_forwarding"

// ReplicationRole is the setting that turns off foreign keys and triggers.
const ReplicationRole = "session_replication_role"

// MaxConnections is the setting that shows query.Client.MaxConnections.
const MaxConnections = "max_connections"

// byName are the settings by name, in lower case.
var byName = func() map[string]definition {
	definitions := map[string]definition{}
	for _, s := range inOrder {
		definitions[strings.ToLower(s.name)] = s
	}
	for _, name := range []string{Role, SessionAuthorization} { // which SHOW ALL leaves out
		definitions[name] = definition{name: name, rule: anyString}
	}
	definitions[Role] = definition{name: Role, initial: NoRole, rule: definitions[Role].rule}
	return definitions
}()

// withKind returns the rule with another kind, and without its list of enum values.
func (r rule) withKind(kind string) rule {
	r.kind, r.values = kind, nil
	return r
}

// synonyms returns a rule that accepts some spellings of one value, and shows the first.
func synonyms(list ...string) rule {
	return rule{kind: "enum", values: list[:1], check: func(text string) (string, bool) {
		return list[0], slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, text) })
	}}
}

// oneOf returns a rule that accepts any of the given strings, ignoring case. on and off have the spellings of a Boolean.
func oneOf(list ...string) rule {
	return rule{kind: "enum", values: list, check: func(text string) (string, bool) {
		for _, s := range list {
			if strings.EqualFold(s, text) {
				return s, true
			}
		}
		onOff, isBool := ParseOnOff(text)
		return onOff, isBool && slices.Contains(list, onOff)
	}}
}

// only returns the rule with the values that describe what the server does. The others would change results.
func (r rule) only(supported ...string) rule {
	r.limit = func(text string) string {
		if slices.Contains(supported, text) {
			return ""
		}
		return "Leave it out, or write " + supported[0] + "."
	}
	return r
}

var anyString = rule{kind: "string", check: func(text string) (string, bool) { return text, true }}

// intRange returns a rule that accepts the integers from low to high.
func intRange(low, high int) rule {
	return rule{kind: "integer", low: strconv.Itoa(low), high: strconv.Itoa(high), check: func(text string) (string, bool) {
		n, err := strconv.Atoi(text)
		return strconv.Itoa(n), err == nil && n >= low && n <= high
	}}
}

var boolRule = rule{kind: "bool", check: ParseOnOff}

// ParseOnOff normalizes a Boolean to "on" or "off". It returns false for other strings.
func ParseOnOff(text string) (string, bool) {
	v, err := value.Parse(text, value.Type{Kind: value.Bool})
	return OnOff(v.Bool()), err == nil
}

// OnOff returns a Boolean as SHOW prints it: "on" or "off".
func OnOff(on bool) string { return map[bool]string{true: "on", false: "off"}[on] }

// fraction returns a rule that accepts the numbers from 0 to 1.
func fraction() rule {
	r := rule{kind: "real", low: "0", high: "1"}
	r.check = r.checkQuantity
	return r
}

// checkJoinStrategy validates and normalizes a value of join_strategy.
func checkJoinStrategy(text string) (string, bool) {
	j, ok := plan.ParseStrategy(text)
	return j.String(), ok
}

var isolation = oneOf("serializable", "repeatable read", "read committed", "read uncommitted")

// checkSearchPath accepts a list of schemas, which need not exist.
func checkSearchPath(text string) (string, bool) {
	_, ok := catalog.SplitNames(text)
	return text, ok
}

// timeUnits are the units of a timeout, the largest first.
var timeUnits = []struct {
	name string
	long time.Duration
}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"min", time.Minute}, {"s", time.Second}, {"ms", time.Millisecond}}

var timeout = millisecondsFrom(0)

// millisecondsFrom returns the rule of a duration that may be written with a fraction, such as 0.5s.
func millisecondsFrom(low int) rule {
	r := rule{kind: "integer", unit: "ms", low: strconv.Itoa(low), high: strconv.Itoa(1<<31 - 1)}
	r.check = r.checkQuantity
	return r
}

// checkStaleness validates and normalizes read_staleness: a duration, or autoStaleness.
func checkStaleness(text string) (string, bool) {
	if strings.EqualFold(text, autoStaleness) {
		return autoStaleness, true
	}
	return timeout.check(text)
}

// autoStaleness is the value of read_staleness for reads that are as recent as followers can serve by
// themselves.
const autoStaleness = "auto"

// ParseDuration parses the value of a time setting: a number with a unit, by default milliseconds.
func ParseDuration(text string) (time.Duration, bool) {
	text = strings.TrimSpace(text)
	end := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(text[:len(text)-len(end)], 10, 32)
	for _, u := range timeUnits {
		if u.name == cmp.Or(strings.TrimSpace(end), "ms") {
			d := time.Duration(n) * u.long
			return d, err == nil && d/time.Millisecond < 1<<31
		}
	}
	return 0, false
}

// CanonicalName returns the name of a setting as SHOW prints it, and whether the setting is built in. name is in lower case.
func CanonicalName(name string) (shown string, builtIn bool) {
	k, builtIn := byName[name]
	return cmp.Or(k.name, name), builtIn
}
