package workload

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// A bookkeeping table records the scale and seed of each workload, and whether its tables are complete. An
// interrupted load resumes at the first empty table, since each is filled by one COPY. All statements are simple queries by primary
// key, which the adapters of other systems can run too.
//
// While [setup] runs, the row of the workload is missing, and one whose name ends with setupSuffix stands in for it.
const (
	createStateSQL = `create table phantom_workload (name text primary key, scale bigint not null, seed bigint not null, filled boolean not null)`
	readStateSQL   = `select scale, seed, filled from phantom_workload where name = %s`
	markBegunSQL   = `insert into phantom_workload (name, scale, seed, filled) values (%s, %s, %s, false)`
	markFilledSQL  = `update phantom_workload set filled = true where name = %s`
	deleteStateSQL = `delete from phantom_workload where name = %s`
	countStatesSQL = `select count(*) from phantom_workload`

	setupSuffix = "/setup" // the name of a workload has no slash

	stateMark sqlmark.Mark = "phantom load"
)

var stateTable = sqlmark.Table("phantom_workload")

// Mark returns the mark of the tables that [setup] of the workload with a name has made.
func Mark(name string) sqlmark.Mark { return stateMark + " " + sqlmark.Mark(name) }

// A Filler makes the tables of a workload.
type Filler struct {
	*Workload
	Conn *pgconn.PgConn
	// Client has the variables.
	Client *pgbench.Client
	Scale  int64
	Seed   uint64
	// WasChecked accepts filled tables as they are: the command has seen their marks, and a migration may have replaced them since.
	WasChecked bool
	// OnProgress is called periodically with a table and the share of it that was sent. Default: nothing.
	OnProgress func(table string, share float64)
}

// Fill creates and fills the tables that are missing or incomplete, and then runs [finish]. It does nothing if an earlier
// Fill has completed, and fails if that had another scale or seed. It fails if [setup] would meet a table that it has not made.
func (f *Filler) Fill(ctx context.Context) error {
	if f.Setup == nil && f.Finish == nil && len(f.Tables) == 0 { // it runs on the user's tables, perhaps without the right to create any
		return nil
	}
	row, err := f.readState(ctx, f.Name)
	isFilled := row != nil && (string(row[2]) == "t" || string(row[2]) == "1") // MariaDB's booleans are numbers
	var missing []string
	if !isFilled || !f.WasChecked {
		var refusal error
		if missing, refusal = f.missingTables(ctx); refusal != nil {
			return refusal
		}
	}
	switch {
	case hasCode(err, "42P01"): // undefined_table
		if err = stateMark.Create(ctx, f.Conn, stateTable, createStateSQL); err == nil || hasCode(err, "42P07") { // duplicate_table
			err = f.setUp(ctx)
		}
	case err != nil:
	case row == nil:
		err = f.setUp(ctx)
	case len(missing) > 0 && len(missing) == len(f.Tables): // the user has dropped them
		row, err = nil, f.deleteState(ctx, f.Name)
		if err == nil {
			err = f.setUp(ctx)
		}
	case len(missing) > 0:
		err = fmt.Errorf("table %s of %s is missing: remove the others with --drop", missing[0], f.Name)
	case string(row[0]) != fmt.Sprint(f.Scale) || string(row[1]) != fmt.Sprint(int64(f.Seed)):
		err = fmt.Errorf("the tables of %s are there with -s %s --random-seed %s: use these, or remove the tables with --drop", f.Name, row[0], row[1])
	case isFilled:
		return nil
	}
	if err != nil {
		return err
	}
	for _, t := range f.Tables {
		err := f.fillTable(ctx, t)
		for try := 1; try < maxFillTries && dbserver.IsConflict(err); try++ { // a starved server may abort a COPY, which then has no effect
			err = f.fillTable(ctx, t)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", t.Name, err)
		}
	}
	if err := f.run(ctx, f.Finish, row != nil); err != nil {
		return err
	}
	return f.exec(ctx, fmt.Sprintf(markFilledSQL, sqlrows.Literal(f.Name)))
}

// missingTables returns the names of the tables that [setup] has yet to make. Without [setup] the tables are the user's, and get no mark.
func (f *Filler) missingTables(ctx context.Context) (missing []string, err error) {
	for i := 0; err == nil && f.Setup != nil && i < len(f.Tables); i++ {
		var exists bool
		if exists, err = Mark(f.Name).Check(ctx, f.Conn, sqlmark.Table(f.Tables[i].Name)); !exists {
			missing = append(missing, f.Tables[i].Name)
		}
	}
	return missing, err
}

// setUp runs [setup], or resumes it, and records that filling has begun.
func (f *Filler) setUp(ctx context.Context) error {
	begun, err := f.readState(ctx, f.Name+setupSuffix)
	if err == nil && begun == nil {
		err = f.markBegun(ctx, f.Name+setupSuffix)
	}
	if err != nil {
		return err
	}
	if err := f.run(ctx, f.Setup, begun != nil); err != nil {
		return err
	}
	if err := f.markBegun(ctx, f.Name); err != nil {
		return err
	}
	return f.deleteState(ctx, f.Name+setupSuffix)
}

func (f *Filler) readState(ctx context.Context, name string) ([][]byte, error) {
	row, err := f.queryRow(ctx, fmt.Sprintf(readStateSQL, sqlrows.Literal(name)))
	if hasCode(err, "42703") { // undefined_column, so the table may be the user's
		_, refusal := stateMark.Check(ctx, f.Conn, stateTable)
		err = cmp.Or(refusal, err)
	}
	return row, err
}

func (f *Filler) deleteState(ctx context.Context, name string) error {
	return f.exec(ctx, fmt.Sprintf(deleteStateSQL, sqlrows.Literal(name)))
}

// markBegun inserts a row with this name into the bookkeeping table. The row has the scale and seed, and is not filled yet.
func (f *Filler) markBegun(ctx context.Context, name string) error {
	return f.exec(ctx, fmt.Sprintf(markBegunSQL, sqlrows.Literal(name), fmt.Sprint(f.Scale), fmt.Sprint(int64(f.Seed))))
}

// Drop removes the tables that [setup] has made, and the bookkeeping table unless another workload is in it. The error names other
// tables that have the workload's names.
func (f *Filler) Drop(ctx context.Context) error {
	var foreign error
	for _, t := range slices.Backward(f.Tables) { // those that others refer to were made first
		if err := Mark(f.Name).Drop(ctx, f.Conn, sqlmark.Table(t.Name)); errors.Is(err, sqlmark.ErrForeign) {
			foreign = errors.Join(foreign, err)
		} else if err != nil {
			return err
		}
	}
	return errors.Join(foreign, f.dropState(ctx))
}

// dropState removes the workload from the bookkeeping table, and drops that if it is empty and marked.
func (f *Filler) dropState(ctx context.Context) error {
	for _, name := range []string{f.Name, f.Name + setupSuffix} {
		row, err := f.readState(ctx, name)
		if hasCode(err, "42P01") {
			return nil
		}
		if row != nil {
			err = f.deleteState(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	others, err := f.queryRow(ctx, countStatesSQL)
	if err != nil || others == nil || string(others[0]) != "0" {
		return err
	}
	if err := stateMark.Drop(ctx, f.Conn, stateTable); !errors.Is(err, sqlmark.ErrForeign) { // releases up to 0.6.0 set no mark
		return err
	}
	return nil
}

func (f *Filler) exec(ctx context.Context, sql string) error { return f.Conn.Exec(ctx, sql).Close() }

// queryRow returns the first row of a query, nil if it has none.
func (f *Filler) queryRow(ctx context.Context, sql string) ([][]byte, error) {
	results, err := f.Conn.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 || len(results[0].Rows) == 0 {
		return nil, err
	}
	return results[0].Rows[0], nil
}

// run runs a script, unless it is nil. If it resumes an earlier run, it skips the statements whose objects exist already. A count of
// the finished statements would not do: a server may complete CREATE INDEX after its client has gone.
//
// It marks the tables as they appear: missingTables has found none of others. It marks all again at the end, because a statement may
// have replaced a table or its comment.
func (f *Filler) run(ctx context.Context, s *pgbench.Script, resumes bool) error {
	if s == nil {
		return nil
	}
	longer, cancel := sqlmark.WithGrace(ctx)
	defer cancel()
	var own []Table
	if f.Setup != nil {
		own = f.Tables
	}
	unmarked := own
	err := f.Client.RunFiltered(longer, s, func(err error) error {
		if resumes && hasCode(err, "42P07", "42710", "42701", "42723", "42P06") { // a duplicate table or index, object, column, function, schema
			err = nil
		}
		for exists := true; exists && err == nil && len(unmarked) > 0; { // they are usually made in this order
			if exists, err = Mark(f.Name).Set(longer, f.Conn, sqlmark.Table(unmarked[0].Name)); exists {
				unmarked = unmarked[1:]
			}
		}
		return cmp.Or(err, ctx.Err())
	})
	if hasCode(err, "42P07") && s == f.Setup { // another client may have made one of the tables meanwhile
		return err
	}
	for _, t := range own {
		_, unset := Mark(f.Name).Set(longer, f.Conn, sqlmark.Table(t.Name))
		err = cmp.Or(err, unset)
	}
	return err
}

// hasCode reports whether err is the answer of a server with one of these SQLSTATEs.
func hasCode(err error, codes ...string) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && slices.Contains(codes, e.Code)
}

// fillTable generates the rows of a table and loads them with one COPY. It skips a table that has rows.
func (f *Filler) fillTable(ctx context.Context, t Table) error {
	row, err := f.queryRow(ctx, "select * from "+t.Name+" limit 1")
	if err != nil || row != nil {
		return err
	}
	count, err := f.Client.Evaluate(t.Count)
	if err != nil || count == 0 {
		return err
	}
	read, write := io.Pipe()
	made := make(chan error, 1)
	go func() {
		err := f.generate(write, t, count)
		_ = write.CloseWithError(err)
		made <- err
	}()
	_, err = f.Conn.CopyFrom(ctx, read, "copy "+t.Name+" from stdin")
	_ = read.CloseWithError(errCopied) // the generator may still be writing
	if generated := <-made; generated != nil && !errors.Is(generated, errCopied) {
		return generated
	}
	return err
}

const maxFillTries = 3

var errCopied = errors.New("the copy has ended")

// generate writes all rows of a table.
func (f *Filler) generate(to io.Writer, t Table, count int64) error {
	w := bufio.NewWriterSize(to, 256<<10)
	seed := f.Seed
	for _, c := range []byte(strings.ToLower(t.Name)) {
		seed = seed*31 + uint64(c)
	}
	var row []byte
	for i := int64(1); i <= count; i++ {
		var err error
		if row, err = f.Client.Generate(row[:0], t.Rows, seed, i); err != nil {
			return err
		}
		if _, err := w.Write(row); err != nil {
			return err
		}
		if f.OnProgress != nil && i%10_000 == 0 {
			f.OnProgress(t.Name, float64(i)/float64(count))
		}
	}
	return w.Flush()
}
