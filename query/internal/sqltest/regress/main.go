package main

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// files are the regression files that count, chosen by their subject: the types that docs/reference/types.md lists with their functions, queries,
// changes of rows, transactions, schema changes, constraints, sequences, views, routines and privileges. Left out are the files about other
// types and PostgreSQL's internals. The order is that of its parallel_schedule. A name with a slash is in a directory of contrib.
var files = strings.Fields(`test_setup
	boolean char varchar text int2 int4 int8 float4 float8 bit numeric uuid enum money
	strings numerology point date time timetz timestamp timestamptz interval inet macaddr
	horology tstypes regex comments expressions unicode
	copyselect copydml insert insert_conflict create_operator create_view create_aggregate create_cast constraints create_function_sql
	triggers updatable_views select errors
	select_into select_distinct select_distinct_on select_implicit select_having subselect union case join aggregates
	transactions random portals arrays update delete privileges matview groupingsets identity generated merge tsrf
	foreign_key window functional_deps json jsonb json_encoding jsonpath jsonpath_encoding jsonb_jsonpath
	limit plpgsql copy2 temp domain rangefuncs prepare truncate alter_table sequence rowtypes returning with
	inherit create_table partition_prune partition_join partition_aggregate partition_info hash_part indexing rowsecurity rangetypes multirangetypes
	fast_default
	citext/citext fuzzystrmatch/fuzzystrmatch hstore/hstore ltree/ltree pg_trgm/pg_trgm pg_trgm/pg_word_trgm pg_trgm/pg_strict_word_trgm
	unaccent/unaccent uuid-ossp/uuid_ossp`)

// A recording is a regression file with PostgreSQL's answers.
type recording struct {
	Name       string
	Statements []statement
	Answers    []answer
	// Relations are the tables, views and sequences that exist after the file.
	Relations []string
}

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) >= 4 && args[0] == "record":
		err = record(args[1], args[2], args[3:])
	case len(args) >= 3 && args[0] == "compare":
		err = compare(args[1], args[2], args[3:], os.Stdout, os.Stderr)
	case len(args) >= 4 && args[0] == "isolation":
		err = isolation(args[1], args[2], strings.Split(args[3], ","), args[4:], os.Stdout, os.Stderr)
	default:
		err = errors.New("expected record SOURCE ANSWERS URL..., compare ANSWERS URL [FILE...] or isolation SPECS POSTGRES URL[,URL...] [SPEC...]")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "regress:", err)
		os.Exit(1)
	}
}

// record runs the files in the database of each URL, and writes the first one's answers to the file at path. It marks the
// answers that differ between the databases.
func record(source, path string, urls []string) error {
	var all []recording
	for _, name := range files {
		dir, base := source, name
		if module, file, ok := strings.Cut(name, "/"); ok {
			dir, base = filepath.Join(source, "../../../contrib", module), file
		}
		text, err := os.ReadFile(filepath.Join(dir, "sql", base+".sql"))
		if err != nil {
			return err
		}
		list, err := splitScript(string(text), dir)
		if err != nil {
			return fmt.Errorf("%s.sql: %w", name, err)
		}
		all = append(all, recording{Name: name, Statements: list})
	}
	for run, url := range urls {
		for i := range all {
			r := &all[i]
			answers, err := runFile(url, r, postgresTimeout)
			if err != nil {
				return err
			}
			if run == 0 {
				r.Answers, r.Relations = answers, listRelations(url)
			}
			for j, a := range answers {
				if a.Code == lost {
					return fmt.Errorf("%s.sql:%d: no answer from PostgreSQL: %s", r.Name, r.Statements[j].Line, a.Message)
				}
				r.Answers[j].Varies = r.Answers[j].Varies || !agree(r.Statements[j].SQL, r.Answers[j], a)
			}
		}
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(gob.NewEncoder(f).Encode(all), f.Close())
}

// compare runs the recorded files in the database of url, and writes a summary and each difference. After each file it drops
// the relations that PostgreSQL did not have. If only names files, it runs these and the first, which creates the common tables.
func compare(path, url string, only []string, summary, differences io.Writer) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	var all []recording
	if err := gob.NewDecoder(f).Decode(&all); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, name := range only {
		if !slices.Contains(files, name) {
			return fmt.Errorf("%s: expected one of %s", name, strings.Join(files, " "))
		}
	}
	if len(only) > 0 {
		all = slices.DeleteFunc(all, func(r recording) bool { return r.Name != files[0] && !slices.Contains(only, r.Name) })
	}
	var counts tally
	state := newDivergence()
	for i := range all {
		r := &all[i]
		answers, err := runFile(url, r, nodeTimeout)
		if err != nil {
			return err
		}
		for j, got := range answers {
			v := state.classify(r.Statements[j].SQL, r.Answers[j], got)
			counts.add(r.Name, v)
			if v.class != agrees {
				writeDifference(differences, r.Name, r.Statements[j], v, r.Answers[j], got)
			}
		}
		state.endFile(r.Relations)
		dropLeftovers(url, r.Relations)
	}
	counts.write(summary)
	return nil
}

// listRelations returns the tables, views and sequences of the schema public, each as DROP names it. It returns nil after an
// error.
func listRelations(url string) (list []string) {
	c := client{url: url, timeout: nodeTimeout}
	defer c.close()
	a, _ := c.ask(statement{SQL: `select case relkind when 'v' then 'view ' when 'm' then 'materialized view ' when 'S' then 'sequence '
		else 'table ' end || quote_ident(relname) from pg_class c join pg_namespace n on n.oid = relnamespace
		where nspname = 'public' and relkind in ('r', 'p', 'v', 'm', 'S') order by 1`})
	for _, row := range a.Rows {
		list = append(list, row[0])
	}
	return list
}

// dropLeftovers drops the relations that PostgreSQL does not have after a file. A DROP of several tables fails if one was
// refused, and the others would be in the way of later files.
func dropLeftovers(url string, keep []string) {
	c := client{url: url, timeout: nodeTimeout}
	defer c.close()
	for _, relation := range listRelations(url) {
		if !slices.Contains(keep, relation) {
			_, _ = c.ask(statement{SQL: "drop " + relation + " cascade"}) // an earlier one may have taken it along
		}
	}
}
