package slt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A kind is the type of a record.
type kind byte

const (
	ok kind = iota
	failure
	count
	query
	threshold
	halt
	nothing // a comment or an ignored directive
)

// A Record is a statement, a query or a directive of a sqllogictest file.
type Record struct {
	// Line is its first line, from 1.
	Line int

	kind kind
	sql  string
	// code is the SQLSTATE of an error, empty for any.
	code string
	// number is the number of changed rows, or the hash threshold.
	number int
	// types has the format letters of the columns, sort is the sort mode, and label the label of a query.
	types, sort, label string
	want               []string
	// skip and only are the engines of skipif and onlyif.
	skip, only []string
	// head is the text of the record up to its results.
	head string
}

// Parse parses a file.
func Parse(text string) (records []Record, err error) {
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for at := 0; at < len(lines); {
		if strings.TrimSpace(lines[at]) == "" {
			at++
			continue
		}
		end := at
		for end < len(lines) && strings.TrimSpace(lines[end]) != "" {
			end++
		}
		r := Record{Line: at + 1, kind: nothing}
		if err := r.parse(lines[at:end]); err != nil {
			return nil, fmt.Errorf("slt: line %d: %w", r.Line, err)
		}
		records = append(records, r)
		at = end
	}
	return records, nil
}

// parse fills in r from its lines: comments and conditions such as skipif, then a statement, a query or a directive.
func (r *Record) parse(lines []string) error {
	for i, line := range lines {
		words := strings.Fields(line)
		rest := lines[i+1:]
		r.head += line + "\n"
		switch words[0] {
		case "skipif", "onlyif":
			if len(words) < 2 {
				return fmt.Errorf("%s: expected an engine", words[0])
			}
			if words[0] == "skipif" {
				r.skip = append(r.skip, words[1])
			} else {
				r.only = append(r.only, words[1])
			}
		case "statement":
			return r.parseStatement(words[1:], rest)
		case "query":
			return r.parseQuery(words[1:], rest)
		case "hash-threshold":
			r.kind = threshold
			if len(words) != 2 {
				return fmt.Errorf("hash-threshold: expected a number")
			}
			var err error
			r.number, err = strconv.Atoi(words[1])
			return err
		case "halt":
			r.kind = halt
		case "connection":
		default:
			if !strings.HasPrefix(line, "#") {
				return fmt.Errorf("%q is no record", line)
			}
		}
	}
	return nil
}

// parseStatement parses a statement record. words follow "statement" on its line, and rest are the lines of SQL.
func (r *Record) parseStatement(words, rest []string) (err error) {
	if len(words) == 0 {
		return fmt.Errorf("statement: expected ok, error or count")
	}
	switch {
	case words[0] == "ok":
		r.kind = ok
	case words[0] == "error":
		r.kind = failure
		if len(words) > 1 {
			r.code = words[1]
		}
	case words[0] == "count" && len(words) == 2:
		r.kind = count
		if r.number, err = strconv.Atoi(words[1]); err != nil {
			return err
		}
	default:
		return fmt.Errorf("statement %s: expected ok, error or count with a number", strings.Join(words, " "))
	}
	return r.setSQL(rest)
}

// parseQuery parses a query record. words are its column types, sort mode and label. rest are the lines of SQL, then
// "----" and the expected results.
func (r *Record) parseQuery(words, rest []string) error {
	r.kind, r.sort = query, "nosort"
	if len(words) == 0 || strings.Trim(words[0], "IRT") != "" {
		return fmt.Errorf("query: expected a letter of I, R and T for each column")
	}
	r.types = words[0]
	if len(words) > 1 {
		r.sort = words[1]
	}
	if !slices.Contains([]string{"nosort", "rowsort", "valuesort"}, r.sort) {
		return fmt.Errorf("query: sort mode %q, expected nosort, rowsort or valuesort", r.sort)
	}
	if len(words) > 2 {
		r.label = words[2]
	}
	if i := slices.Index(rest, "----"); i >= 0 {
		r.want, rest = rest[i+1:], rest[:i]
	}
	return r.setSQL(rest)
}

// setSQL sets the record's SQL from lines, and appends it to head.
func (r *Record) setSQL(rest []string) error {
	r.sql = strings.Join(rest, "\n")
	if r.sql == "" {
		return fmt.Errorf("expected SQL")
	}
	r.head += r.sql + "\n"
	return nil
}
