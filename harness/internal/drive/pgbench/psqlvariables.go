package pgbench

import (
	"errors"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// PsqlVariables are the variables of a script for psql. Unlike those of pgbench, they are strings and have no effect within quotes.
type PsqlVariables map[string]string

// Run runs \set or \unset. It returns an error for any other command.
func (v PsqlVariables) Run(command string) error {
	words := strings.Fields(command)
	if len(words) < 2 || (words[0] != `\set` && words[0] != `\unset`) {
		return fmt.Errorf("%s is a command of psql: expected SQL", words[0])
	}
	name := words[1]
	if words[0] == `\unset` {
		delete(v, name)
		return nil
	}
	_, rest, _ := strings.Cut(command[len(words[0]):], name)
	if strings.ContainsAny(rest, "`\\") {
		return errors.New(`\set with a shell command or a backslash: expected a plain value`)
	}
	var value strings.Builder
	for rest != "" { // psql joins the arguments
		text, n := v.next(rest)
		if rest[0] == '\'' {
			text = sqllex.Content(text)
		}
		if rest[0] > ' ' {
			value.WriteString(text)
		}
		rest = rest[n:]
	}
	if name == "AUTOCOMMIT" && !strings.EqualFold(value.String(), "on") {
		return errors.New(`\set AUTOCOMMIT: expected BEGIN and COMMIT`)
	}
	v[name] = value.String()
	return nil
}

// Interpolate replaces :name, :'name' and :"name". It leaves undefined names, as in the slice a[1:n].
func (v PsqlVariables) Interpolate(sql string) string {
	var out strings.Builder
	for sql != "" {
		text, n := v.next(sql)
		out.WriteString(text)
		sql = sql[n:]
	}
	return out.String()
}

// next returns the first lexeme or the value of the variable there, and its length in sql.
func (v PsqlVariables) next(sql string) (text string, length int) {
	if sql[0] != ':' || len(sql) == 1 {
		_, n := sqllex.First(sql)
		return sql[:n], n
	}
	_, n := sqllex.First(sql[1:]) // which is the second colon of a cast
	value, ok := v[strings.Trim(sql[1:1+n], `'"`)]
	if !ok {
		return sql[:1+n], 1 + n
	}
	if quote := sql[1:2]; quote == `'` || quote == `"` {
		value = quote + strings.ReplaceAll(value, quote, quote+quote) + quote
	}
	return value, 1 + n
}
