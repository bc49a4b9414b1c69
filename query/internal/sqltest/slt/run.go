package slt

import (
	"crypto/md5" //nolint:gosec // part of the format
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// An Answer is the result of a statement.
type Answer struct {
	// Rows has a line for each row in the text format of COPY.
	Rows []string
	// Changed is the number of changed rows, negative if unknown.
	Changed int
	// Error is the SQLSTATE of the error, empty if there was none.
	Error string
}

// A Runner runs the records of a file.
type Runner struct {
	// Engine is the name of the engine in the conditions of test files.
	Engine string
	Run    func(sql string) Answer

	threshold int
	labels    map[string]string
}

// File runs a file, and fails t for each record with an unexpected result. With update it writes the actual results to the
// file, and fails t only for the records that this does not correct.
func (r *Runner) File(t testing.TB, path string, update bool) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	records, err := Parse(string(b))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	out, wrong := r.Records(records)
	for _, w := range wrong {
		if !update || !w.Mended {
			t.Errorf("%s:%s", path, w)
		}
	}
	if !update {
		return
	}
	if err := os.WriteFile(path, []byte(out), 0o644); err != nil { //nolint:gosec // the usual permissions of test data
		t.Fatal(err)
	}
}

// A Mismatch is a record with an unexpected result.
type Mismatch struct {
	Line      int
	SQL, What string
	// Mended reports that updating the file corrects the record.
	Mended bool
}

func (c Mismatch) String() string { return fmt.Sprintf("%d: %s\n%s", c.Line, c.SQL, c.What) }

// Records runs records. It returns the file with the actual results, and the records whose results differ.
func (r *Runner) Records(records []Record) (text string, wrong []Mismatch) {
	r.threshold, r.labels = 0, map[string]string{}
	parts := make([]string, len(records))
	halted := false
	for i := range records {
		rec := &records[i]
		parts[i] = rec.head + rec.formatResults(rec.want)
		if halted || slices.Contains(rec.skip, r.Engine) || len(rec.only) > 0 && !slices.Contains(rec.only, r.Engine) {
			continue
		}
		switch rec.kind {
		case halt:
			halted = true
		case threshold:
			r.threshold = rec.number
		case nothing:
		default:
			got, complaint := r.runRecord(rec)
			if complaint != "" {
				wrong = append(wrong, Mismatch{rec.Line, rec.sql, complaint, got != parts[i]})
			}
			parts[i] = got
		}
	}
	return strings.Join(parts, "\n"), wrong
}

// formatResults formats the results of a query for the file.
func (r *Record) formatResults(lines []string) string {
	if r.kind != query {
		return ""
	}
	return strings.Join(append([]string{"----"}, lines...), "\n") + "\n"
}

// runRecord runs a record. It returns the record with its actual result, and how that differs from the expected
// one.
func (r *Runner) runRecord(rec *Record) (text, complaint string) {
	a := r.Run(rec.sql)
	text = rec.head + rec.formatResults(rec.want)
	switch {
	case rec.kind == failure:
		if a.Error == "" || rec.code != "" && rec.code != a.Error {
			complaint = fmt.Sprintf("is error %q, expected %q", a.Error, rec.code)
		}
		if before, _, _ := strings.Cut(rec.head, "statement error"); a.Error != "" {
			text = before + "statement error " + a.Error + "\n" + rec.sql + "\n"
		}
		return text, complaint
	case a.Error != "":
		return text, "is error " + a.Error
	case rec.kind == count && a.Changed >= 0 && a.Changed != rec.number:
		return text, fmt.Sprintf("changes %d rows, expected %d", a.Changed, rec.number)
	case rec.kind != query:
		return text, ""
	}
	lines, err := rec.formatRows(a.Rows)
	if err != nil {
		return text, err.Error()
	}
	hashed := fmt.Sprintf("%d values hashing to %x", len(lines), md5.Sum([]byte(strings.Join(append(slices.Clone(lines), ""), "\n")))) //nolint:gosec // part of the format
	if rec.label != "" {
		if before := r.labels[rec.label]; before != "" && before != hashed {
			return text, fmt.Sprintf("is not the same as others with the label %s", rec.label)
		}
		r.labels[rec.label] = hashed
	}
	// A file may have either form.
	got := lines
	if r.threshold > 0 && len(lines) > r.threshold || len(rec.want) == 1 && strings.Contains(rec.want[0], " values hashing to ") {
		got = []string{hashed}
	}
	if !slices.Equal(got, rec.want) {
		complaint = fmt.Sprintf("is       %q\nexpected %q", got, rec.want)
	}
	return rec.head + rec.formatResults(got), complaint
}

// formatRows formats rows with one value per line, in the record's sort order.
func (r *Record) formatRows(rows []string) ([]string, error) {
	written := make([][]string, len(rows))
	for i, row := range rows {
		fields := strings.Split(row, "\t")
		if len(fields) != len(r.types) {
			return nil, fmt.Errorf("has %d columns, expected %d", len(fields), len(r.types))
		}
		for j, f := range fields {
			text, err := formatField(r.types[j], f)
			if err != nil {
				return nil, err
			}
			written[i] = append(written[i], text)
		}
	}
	if r.sort == "rowsort" {
		slices.SortFunc(written, slices.Compare)
	}
	lines := slices.Concat(written...)
	if r.sort == "valuesort" {
		slices.Sort(lines)
	}
	return lines, nil
}

// formatField formats a value by its type letter.
func formatField(letter byte, field string) (string, error) {
	if field == `\N` {
		return "NULL", nil
	}
	switch letter {
	case 'I':
		whole, _, _ := strings.Cut(field, ".")
		if digits := strings.TrimPrefix(whole, "-"); digits == "" || strings.Trim(digits, "0123456789") != "" {
			return "", fmt.Errorf("%q is no integer", field)
		}
		if whole == "-0" {
			return "0", nil
		}
		return whole, nil
	case 'R':
		f, err := strconv.ParseFloat(field, 64)
		if err != nil || math.IsNaN(f) {
			return field, nil //nolint:nilerr // printed as it is
		}
		return strconv.FormatFloat(f, 'f', 3, 64), nil
	}
	if field == "" {
		return "(empty)", nil
	}
	return strings.Map(func(c rune) rune {
		if c < ' ' || c > '~' {
			return '@'
		}
		return c
	}, unescape.Replace(field)), nil
}

// unescape reverses the escaping of COPY's text format.
var unescape = strings.NewReplacer(`\\`, `\`, `\t`, "\t", `\n`, "\n", `\r`, "\r")
