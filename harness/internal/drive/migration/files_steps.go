package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A section is the text of a file from one marker to the next.
type section struct {
	*file
	sql         string
	linesBefore int
}

// place names a line of the section.
func (s section) place(line int) string { return fmt.Sprintf("%s:%d", s.path, s.linesBefore+line) }

func lineAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }

// sectionsUp returns the sections for the way up.
func (f *file) sectionsUp() (all []section, err error) {
	ups := f.tool.up.spans(f.text)
	bounds := []int{0, len(f.text)}
	for _, marker := range slices.Concat(ups, f.tool.down.spans(f.text)) {
		bounds = append(bounds, marker[0])
	}
	slices.Sort(bounds)
	for i, start := range bounds[:len(bounds)-1] {
		s := section{f, f.text[start:bounds[i+1]], lineAt(f.text, start) - 1}
		if i == 0 && len(ups) > 0 {
			if parts := pgbench.Split(s.sql); len(parts) > 0 {
				return nil, refuseFile(s.place(parts[0].Line), "%s does not run a statement before its first marker", f.tool.name)
			}
		} else if !f.tool.down.matches(s.sql) {
			all = append(all, s)
		}
	}
	return all, nil
}

// stepsOf returns the way up of a file, with the transactions that its tool adds within it. name is the File of the steps.
func (m *Files) stepsOf(f *file, name string, choice Transactions) (all Steps, err error) {
	t := f.tool
	settings, _ := t.settings.read(f.path)
	for _, text := range []string{f.text, settings} {
		if at := t.configured.spans(text); at != nil {
			place := f.path
			if text == f.text {
				place = fmt.Sprintf("%s:%d", place, lineAt(text, at[0][0]))
			}
			return nil, refuseFile(place, "%s alone can resolve %q", t.name, text[at[0][0]:at[0][1]])
		}
	}
	sections, err := f.sectionsUp()
	if err != nil {
		return nil, err
	}
	isOptedOut := t.fileOptOut.matches(f.text) || t.fileOptOut.matches(settings)
	hasFlywayLock := f.hasFlywayLock()
	m.HasFlywayLock = m.HasFlywayLock || hasFlywayLock
	for _, s := range sections {
		steps, err := s.statements(name)
		if err != nil {
			return nil, err
		}
		scope, detected := t.scope, len(steps.matching(t.detects))
		mayBeOneTransaction := t == psql && f.hasNumberAnywhere() && len(steps) > 1 && len(steps.matching(nonTransactional)) == 0
		isOneTransaction := choice == PerFile || (choice == perFileIfPossible && mayBeOneTransaction)
		switch {
		case isOptedOut || t.optOut.matches(s.sql):
			scope = t.optedOut
		case detected > 0:
			if t.refusesMixed && detected < len(steps) {
				return nil, refuseFile(f.path, "only some of its statements cannot run in a transaction, which %s refuses by default", t.name)
			}
			scope = perStatement
		case isOneTransaction && scope == perStatement && !slices.ContainsFunc(steps, Step.ControlsTransaction):
			scope = perSection
		}
		m.noteConvention(t, scope, strings.TrimSuffix(statementtimes.Key{Script: name}.Place(), ":0"))
		if hasFlywayLock {
			m.Hanging = append(m.Hanging, steps.matching(awaitsSnapshots)...)
		}
		for _, part := range steps.splitAround(t.sendsAlone) {
			if scope == perSection || (scope == perQuery && len(part) > 1) {
				part = part.inTransaction(t.reopens || scope == perQuery)
			}
			all = append(all, part...)
		}
	}
	return all, nil
}

// matches reports whether its normalized text does.
func (s Step) matches(p pattern) bool { return p != "" && p.matches(statementtimes.Normalize(s.Text)) }

// splitAround returns each step that matches by itself, and the runs of steps between them.
func (steps Steps) splitAround(p pattern) (parts []Steps) {
	from := 0
	for i, s := range steps {
		if s.matches(p) {
			parts = append(parts, steps[from:i], steps[i:i+1])
			from = i + 1
		}
	}
	return append(parts, steps[from:])
}

func (steps Steps) matching(p pattern) Steps {
	return slices.DeleteFunc(slices.Clone(steps), func(s Step) bool { return !s.matches(p) })
}

// quietCommand matches the commands of psql that do not affect the database.
const quietCommand pattern = `^\\(echo|qecho|warn|timing|pset|restrict|unrestrict|x$)`

// statements returns those of a section as psql -f would send them.
func (s section) statements(name string) (steps Steps, err error) {
	if s.tool.separator != "" {
		s.sql = s.tool.separator.compiled().ReplaceAllString(s.sql, ";$0")
	}
	parts, variables := pgbench.Split(s.sql), pgbench.PsqlVariables{}
	if line := unknownWayDown(s.sql, parts); line > 0 && !s.isDown {
		return nil, refuseFile(s.place(line), "the comment may begin a way down, which %s would run too", s.tool.name)
	}
	for _, p := range parts {
		switch {
		case p.ReadsStdin:
			return nil, refuseFile(s.place(p.Line), "COPY FROM STDIN: expected INSERT")
		case p.FirstWord != "":
			for _, expanded := range pgbench.Split(variables.Interpolate(p.Text)) {
				expanded.Line = s.linesBefore + p.Line
				steps = append(steps, Step{Part: expanded, File: name})
			}
		case p.Text == `\gexec` && len(steps) > 0:
			steps[len(steps)-1].generates = true
		case !quietCommand.matches(p.Text):
			if err := variables.Run(p.Text); err != nil {
				return nil, refuseFile(s.place(p.Line), "%v", err)
			}
		}
	}
	return steps, nil
}

// unknownWayDown returns the line of a comment between two statements that looks like a marker for the way down, or 0.
func unknownWayDown(sql string, parts []pgbench.Part) int {
	for _, at := range unknownDownMarker.spans(sql) {
		line := lineAt(sql, at[0])
		next := slices.IndexFunc(parts, func(p pgbench.Part) bool { return p.Line >= line })
		isCommentedOut := pattern(`\A(\s*--.*)+;`).matches(sql[at[1]:])
		if next > 0 && !isCommentedOut && parts[next-1].Line+strings.Count(parts[next-1].Text, "\n") < line {
			return line
		}
	}
	return 0
}

// inTransaction puts steps between BEGIN and COMMIT. After a COMMIT of their own, the rest gets another transaction only with reopens.
func (steps Steps) inTransaction(reopens bool) (all Steps) {
	add := func(word string, at Step) {
		all = append(all, Step{Part: pgbench.Part{Line: at.Line, Text: word, FirstWord: word}, File: at.File})
	}
	isOpen := false
	for i, s := range steps {
		switch begins := s.FirstWord == "begin" || s.FirstWord == "start"; {
		case begins && isOpen: // the server would only warn
			continue
		case s.ControlsTransaction():
			isOpen = begins
		case !isOpen && (i == 0 || reopens):
			add("begin", s)
			isOpen = true
		}
		all = append(all, s)
	}
	if isOpen {
		add("commit", steps[len(steps)-1])
	}
	return all
}

// Steps are the statements of files.
type Steps []Step

// apply runs a step, and then those that it generates.
func (s Step) apply(ctx context.Context, conn *pgconn.PgConn, observe Observer) error {
	var generated []sqlrows.Row
	if err := observe(ctx, conn, s, func() (err error) {
		if !s.generates {
			return conn.Exec(ctx, s.Text).Close()
		}
		generated, err = sqlrows.Query(ctx, conn, s.Text)
		return err
	}); err != nil {
		return &StepError{s, err}
	}
	for _, sql := range slices.Concat(generated...) {
		var steps Steps
		for _, p := range pgbench.Split(sql) {
			p.Line = s.Line
			steps = append(steps, Step{Part: p, File: s.File})
		}
		if len(steps) > 1 && conn.TxStatus() == 'I' { // psql sends them as one query
			steps = steps.inTransaction(true)
		}
		for _, next := range steps {
			if err := next.apply(ctx, conn, observe); err != nil {
				return err
			}
		}
	}
	return nil
}

// Apply runs the steps in one session, up to the first error.
func (steps Steps) Apply(ctx context.Context, copied *pgconn.Config, observe Observer) error {
	return sqladdress.With(ctx, copied, func(conn *pgconn.PgConn) error {
		for _, s := range steps {
			if err := s.apply(ctx, conn, observe); err != nil {
				return err
			}
		}
		if conn.TxStatus() != 'I' {
			return &StepError{steps[len(steps)-1], errors.New("it ends within a transaction: expected COMMIT")}
		}
		return nil
	})
}
