package loadtool

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/internal/wholefile"
)

// outputs says where results go. The name of a file may be "-", for standard output instead of the table.
type outputs struct {
	out, json, junit, prometheus string
	page, artifacts              string
	http                         string // the address of live metrics
	httpOpen                     bool
	metrics                      *loadMetrics
	showsStatements, advises     bool
}

// defineOutputFlags defines the outputs that only load has.
func (o *outputs) defineOutputFlags(fs *flag.FlagSet) {
	fs.StringVar(&o.artifacts, "artifacts", "", "`directory` for the latencies of each second, which report reads")
	fs.StringVar(&o.json, "json", "", "`file` for all results as JSON; -: standard output, instead of the table")
	fs.StringVar(&o.junit, "junit", "", "`file` for the levels and checks as JUnit XML")
	fs.StringVar(&o.prometheus, "prometheus", "", "`file` for the final metrics in the text format of Prometheus")
	fs.StringVar(&o.http, "http", "", "`address` at which /metrics shows the run to Prometheus")
	fs.BoolVar(&o.httpOpen, "http-open", false, "accept --http requests from other machines, without a password")
	fs.BoolVar(&o.showsStatements, "r", false, "print the latency of each statement")
	fs.BoolVar(&o.advises, "advice", true, "name the bottleneck; it samples the server over one more connection")
}

// A textOutput is a file with results, and its flag.
type textOutput struct {
	flag, path string
	write      func(*summary, io.Writer) error
}

// textOutputs returns the requested files that may be standard output.
func (o *outputs) textOutputs() []textOutput {
	writeText := func(r *summary, w io.Writer) error {
		r.writeBenchmarkText(w)
		return nil
	}
	return slices.DeleteFunc([]textOutput{
		{"--out", o.out, writeText}, {"--json", o.json, (*summary).writeJSON}, {"--junit", o.junit, (*summary).writeJUnit},
		{"--prometheus", o.prometheus, (*summary).writePrometheus},
	}, func(t textOutput) bool { return t.path == "" })
}

// printsTable reports whether standard output is free for the results that people read.
func (o *outputs) printsTable() bool {
	return !slices.ContainsFunc(o.textOutputs(), func(t textOutput) bool { return t.path == "-" })
}

// checkOutputs returns an error for two outputs in one file, and for a bad --http.
func (o *outputs) checkOutputs() error {
	flags := map[string]string{o.page: "--page"}
	for _, t := range o.textOutputs() {
		if other := flags[t.path]; other != "" && t.path != os.DevNull {
			return fmt.Errorf("%s and %s are both %s: expected different files", other, t.flag, t.path)
		}
		flags[t.path] = t.flag
	}
	if o.http == "" {
		return nil
	}
	return cmp.Or(cli.CheckAddress("--http", o.http, "127.0.0.1:7491"), cli.CheckHTTP(o.http, o.httpOpen))
}

// writeFiles writes the outputs that the user asked for. It writes no artifacts if nothing was measured.
func (p *plan) writeFiles(c *cli.Console, r *summary) error {
	var errs []error
	for _, t := range p.textOutputs() {
		if t.path == "-" {
			errs = append(errs, t.write(r, c.Out))
		} else {
			errs = append(errs, wholefile.Write(t.path, func(w io.Writer) error { return t.write(r, w) }))
		}
	}
	if p.artifacts != "" && len(r.runs) > 0 {
		errs = append(errs, r.writeArtifacts(p.artifacts))
	}
	if p.page != "" {
		errs = append(errs, p.watcher.writePage(p.page))
	}
	return errors.Join(errs...)
}

// prepareOutputs creates the folder of --artifacts, and returns an error for each output that cannot be written. The folder comes
// first, because the files may be in it.
func (p *plan) prepareOutputs() error {
	var errs []error
	check := func(flag, path string, probe func(string) error) {
		if path == "" {
			return
		}
		err := probe(path)
		if wholefile.IsAnyOf(path, p.inputFiles()) {
			err = errors.New("it is an input")
		}
		if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
			err = pathErr.Err // without the name of the temporary file
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s %s cannot be written: %w", flag, path, err))
		}
	}
	check("--artifacts", p.artifacts, createWritableFolder)
	for _, t := range p.textOutputs() {
		if t.path != "-" {
			check(t.flag, t.path, checkWritableFile)
		}
	}
	check("--page", p.page, checkWritableFile)
	return errors.Join(errs...)
}

// createWritableFolder creates a folder if it is missing, and returns an error if nothing can be created in it.
func createWritableFolder(path string) error {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return err
	}
	probe, err := os.MkdirTemp(path, "")
	if err != nil {
		return err
	}
	return os.Remove(probe)
}

// checkWritableFile returns an error if wholefile.Write cannot create path. An existing file keeps its content.
func checkWritableFile(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		return nil // to open and close a pipe would end its reader
	}
	f, err := wholefile.Create(path, "")
	if err != nil {
		return err
	}
	return f.Discard()
}
