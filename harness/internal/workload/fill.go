package workload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/pgbench"
)

// A bookkeeping table records the scale and seed of each workload, and whether its tables are complete. An
// interrupted load resumes at the first empty table, since each is filled by one COPY. All statements are simple queries by primary
// key, which the adapters of other systems can run too.
const (
	createStateSQL = `create table if not exists phantom_workload (name text primary key, scale bigint not null, seed bigint not null, filled boolean not null)`
	readStateSQL   = `select scale, seed, filled from phantom_workload where name = %s`
	markBegunSQL   = `insert into phantom_workload (name, scale, seed, filled) values (%s, %s, %s, false)`
	markFilledSQL  = `update phantom_workload set filled = true where name = %s`
	deleteStateSQL = `delete from phantom_workload where name = %s`
)

// A Filler makes the tables of a workload.
type Filler struct {
	*Workload
	Conn *pgconn.PgConn
	// Client has the variables.
	Client *pgbench.Client
	Scale  int64
	Seed   uint64
	// OnProgress is called periodically with a table and the share of it that was sent. Default: nothing.
	OnProgress func(table string, share float64)
}

// Fill creates and fills the tables that are missing or incomplete.
func (f *Filler) Fill(ctx context.Context) error {
	if err := f.exec(ctx, createStateSQL); err != nil {
		return err
	}
	name, scale, seed := f.Name, fmt.Sprint(f.Scale), fmt.Sprint(int64(f.Seed))
	results, err := f.Conn.Exec(ctx, fmt.Sprintf(readStateSQL, f.quotedName())).ReadAll()
	if err != nil {
		return err
	}
	if len(results) == 1 && len(results[0].Rows) == 1 {
		row := results[0].Rows[0]
		if string(row[0]) != scale || string(row[1]) != seed {
			return fmt.Errorf("the tables of %s are there with -s %s --random-seed %s: use these, or remove the tables with --drop", name, row[0], row[1])
		}
		if filled := string(row[2]); filled == "t" || filled == "1" { // MariaDB's booleans are numbers
			return nil
		}
	} else {
		if err := f.run(ctx, f.Setup); err != nil {
			return err
		}
		if err := f.exec(ctx, fmt.Sprintf(markBegunSQL, f.quotedName(), scale, seed)); err != nil {
			return err
		}
	}
	for _, t := range f.Tables {
		if err := f.fillTable(ctx, t); err != nil {
			return fmt.Errorf("table %s: %w", t.Name, err)
		}
	}
	if err := f.run(ctx, f.Finish); err != nil {
		return err
	}
	return f.exec(ctx, fmt.Sprintf(markFilledSQL, f.quotedName()))
}

// Drop removes the tables.
func (f *Filler) Drop(ctx context.Context) error {
	for i := len(f.Tables) - 1; i >= 0; i-- { // those that others refer to were made first
		if err := f.exec(ctx, "drop table if exists "+f.Tables[i].Name); err != nil {
			return err
		}
	}
	if err := f.exec(ctx, createStateSQL); err != nil {
		return err
	}
	return f.exec(ctx, fmt.Sprintf(deleteStateSQL, f.quotedName()))
}

func (f *Filler) quotedName() string { return "'" + strings.ReplaceAll(f.Name, "'", "''") + "'" }

func (f *Filler) exec(ctx context.Context, sql string) error { return f.Conn.Exec(ctx, sql).Close() }

// run runs a script, unless it is nil.
func (f *Filler) run(ctx context.Context, s *pgbench.Script) error {
	if s == nil {
		return nil
	}
	return f.Client.Run(ctx, s)
}

// fillTable generates the rows of a table and loads them with one COPY. It skips a table that has rows.
func (f *Filler) fillTable(ctx context.Context, t Table) error {
	rows, err := f.Conn.Exec(ctx, "select * from "+t.Name+" limit 1").ReadAll()
	if err != nil || len(rows) > 0 && len(rows[0].Rows) > 0 {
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
