package main

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// sqlMode makes quotes, ||, backslashes, assignments and values that do not fit behave as in PostgreSQL.
const sqlMode = "ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES,SIMULTANEOUS_ASSIGNMENT,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION"

// columnTypes has MariaDB's types for those of PostgreSQL. Its own text cannot be a key, and two columns of this length fit into an
// index. Bytes compare as in the collation C, which the other servers use.
var columnTypes = map[string]string{"text": "varbinary(1000)", "timestamptz": "datetime(6)", "timestamp": "datetime(6)"}

// translate returns the statements of MariaDB that do what s does in PostgreSQL. The result is that of the last one.
func translate(s statement, inTransaction bool) ([]string, error) {
	switch table, asksComment := s.describedTable(); {
	case asksComment: // the first statement fails if the table is missing
		return []string{"select 1 from " + table + " limit 0",
			"select table_comment from information_schema.tables where table_schema = database() and table_name = " + quote(table, "'")}, nil
	case len(s) == 6 && s.hasPrefix("comment", "on", "table"):
		return []string{"alter table " + s[3].text + " comment = " + s[5].text}, nil
	case s.hasPrefix("create", "table"):
		s = translateTypes(s)
	case s.hasPrefix("insert") && s.index("on", "conflict") >= 0:
		return translateOnConflict(s)
	case s.hasPrefix("update") && s.index("returning") >= 0:
		return translateReturning(s, inTransaction)
	}
	return []string{s.String()}, nil
}

// translateTypes replaces the types of CREATE TABLE. A type is the second token of a column.
func translateTypes(s statement) statement {
	s = slices.Clone(s)
	for i := 2; i < len(s); i++ {
		if other := columnTypes[strings.ToLower(s[i].text)]; other != "" && (s[i-2].is("(") || s[i-2].is(",")) {
			s[i].text = other
		}
	}
	return s
}

// translateOnConflict replaces ON CONFLICT (key) DO NOTHING by ON DUPLICATE KEY UPDATE key = key. INSERT IGNORE would
// hide other errors too.
func translateOnConflict(s statement) ([]string, error) {
	i := s.index("on", "conflict")
	clause := s[i+2:]
	if len(clause) < 5 || !clause.hasPrefix("(") || !clause[len(clause)-2:].hasPrefix("do", "nothing") {
		return nil, errorf(featureNotSupported, "MariaDB: expected ON CONFLICT (key) DO NOTHING")
	}
	key := clause[1].text
	return []string{s[:i].String() + " on duplicate key update " + key + " = " + key}, nil
}

// translateReturning replaces UPDATE ... RETURNING by the update and a query of the rows that it has locked, as an application of
// MariaDB must. That is the same only in a transaction, and if the condition does not use a column that changes.
func translateReturning(s statement, inTransaction bool) ([]string, error) {
	set, where, returning := s.index("set"), s.index("where"), s.index("returning")
	if !inTransaction || set < 0 || where < set || returning < where {
		return nil, errorf(featureNotSupported, "MariaDB: UPDATE ... RETURNING needs a transaction and a WHERE clause")
	}
	condition := s[where:returning]
	for _, assignment := range s[set+1 : where].split() {
		if len(assignment) > 0 && slices.ContainsFunc(condition, func(t token) bool { return t.name() == assignment[0].name() }) {
			return nil, errorf(featureNotSupported, "MariaDB: UPDATE ... RETURNING changes %s, which its WHERE clause uses", assignment[0].text)
		}
	}
	query := "select " + s[returning+1:].String() + " from " + s[1:set].String() + " " + condition.String() + " for update"
	return []string{s[:returning].String(), query}, nil
}

// insertText returns an INSERT of the rows of a COPY.
func insertText(table string, rows []row) string {
	b := []byte("insert into " + quote(table, `"`) + " values ")
	for _, values := range rows {
		b = append(b, '(')
		for _, v := range values {
			if v == nil {
				b = append(b, "null,"...)
			} else {
				b = append(append(b, quote(string(trimUTCOffset(v)), "'")...), ',')
			}
		}
		b = append(b[:len(b)-1], "),"...)
	}
	return string(b[:len(b)-1])
}

// trimUTCOffset removes +00 from a timestamp, because MariaDB reads no offsets. The time zone of sessions is UTC.
func trimUTCOffset(value []byte) []byte {
	if local, ok := bytes.CutSuffix(value, []byte("+00")); ok {
		if _, err := time.Parse(time.DateTime, string(local)); err == nil {
			return local
		}
	}
	return value
}

// errorCodes has PostgreSQL's SQLSTATE for the errors of MariaDB whose own one is less specific.
var errorCodes = map[uint16]string{
	1020: serializationFailure, // ER_CHECKREAD, a write conflict under snapshot isolation
	1050: duplicateTable,       // ER_TABLE_EXISTS_ERROR
	1061: duplicateTable,       // ER_DUP_KEYNAME
	1062: uniqueViolation,      // ER_DUP_ENTRY
	1146: undefinedTable,       // ER_NO_SUCH_TABLE
	1205: lockNotAvailable,     // ER_LOCK_WAIT_TIMEOUT
	1213: deadlockDetected,     // ER_LOCK_DEADLOCK
}

// fatalErrors end the connection, and leave the outcome of a commit unknown: ER_SERVER_SHUTDOWN, ER_ERROR_DURING_COMMIT and
// ER_CONNECTION_KILLED.
var fatalErrors = []uint16{1053, 1180, 1927}

// translateError returns a *sqlError for a statement that the server has refused. It returns fatalErrors and errors
// of the connection unchanged.
func translateError(err error) error {
	var e *mysql.MySQLError
	if !errors.As(err, &e) || slices.Contains(fatalErrors, e.Number) {
		return err
	}
	code, ok := errorCodes[e.Number]
	if !ok {
		code = string(e.SQLState[:])
	}
	return &sqlError{code, e.Message}
}
