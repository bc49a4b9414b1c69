package wholefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// A Kind is a kind of output. An output replaces only a file of its own kind: a flag with a forgotten value takes the next
// argument, which is usually an input.
type Kind struct {
	name string
	head *regexp.Regexp // matches the first headBytes of such a file, from any release
}

// headBytes is how much of a file decides on its kind.
const headBytes = 4 << 10

// markdownHead matches how a summary begins: with the title of its document, or as those of release 0.6.0 do.
var markdownHead = regexp.MustCompile(`^## ((Baselines|Benchmark report|Benchmark trend|Comparison|Scaling): |[✓✕?–] |Baselines\n\n\d+ of |Performance gate: |Bisection: |.*\n\n\x60.*\x60 to \x60.*\x60, )|^### .*\n\n\| .*\n\|--:\|`)

// runData begins the measurements in a page of load, which --baseline reads. Only these tell it from other pages.
const runData = `<script type="application/json" id="data">{"from":`

// The kinds of outputs.
var (
	BenchmarkText = Kind{"benchmark text", regexp.MustCompile(`(?m)^(goos: |pkg: |Unit \S+ |Benchmark\S*\s+\d+\s)`)}
	Page          = Kind{"report page", regexp.MustCompile(`(?is)^<!doctype html>.*"Content-Security-Policy" content="default-src 'none'`)}
	LoadPage      = Kind{"page of load", Page.head}
	Markdown      = Kind{"summary in Markdown", markdownHead}
	ReportJSON    = Kind{"report in JSON", regexp.MustCompile(`^\{\s*"schema": ?\d+,\s*"[a-z]+":`)}
	LoadJSON      = Kind{"result of load in JSON", regexp.MustCompile(`^\{\s*"schema": ?\d+,\s*"exit_status":`)}
	ResultJSON    = Kind{"result in JSON", regexp.MustCompile(`^(\{\s*"((schema|status)": ?\d|(verdict|workload)":)|\[\s*(\{\s*"package":|\]))`)}
	ForecastCSV   = Kind{"forecast", regexp.MustCompile(`^time,value,lower,upper\r?\n`)}
	JUnit         = Kind{"JUnit report", regexp.MustCompile(`^<\?xml[^>]*>\s*<testsuites`)}
	Prometheus    = Kind{"list of Prometheus metrics", regexp.MustCompile(`^# (HELP|TYPE) `)}
	FlameGraph    = Kind{"flame graph", regexp.MustCompile(`<svg [^>]*class="flamegraph"`)}
	Journal       = Kind{"journal", regexp.MustCompile(`^\{("|$)`)}
)

// IsOtherAt reports whether a path has a file of another kind, or a directory.
func (k Kind) IsOtherAt(path string) bool {
	_, err := os.Stat(path)
	return err == nil && k.check(path) != nil
}

// check returns an error if an output of this kind must not replace the file at path. It may replace an earlier one and an empty
// file, and may be written to a device or pipe. The error does not name the path.
func (k Kind) check(path string) error {
	target, err := renameTarget(path)
	if target == "" {
		return err
	}
	f, err := os.Open(target)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, headBytes))
	if err != nil || len(head) == 0 {
		return err
	}
	matches := k.head.Match(head)
	if matches && k.head == Page.head {
		rest, err := io.ReadAll(f)
		if err != nil {
			return err
		}
		matches = bytes.Contains(append(head, rest...), []byte(runData)) == (k == LoadPage)
	}
	if !matches {
		return fmt.Errorf("the file exists, and is no %s: choose another name, or remove it", k.name)
	}
	return nil
}

// An Output is a file that a command will write, and the flag that names it or its directory.
type Output struct {
	Flag, Path string
	Kind       Kind
}

// sharesFile reports whether two outputs would replace the same file, which need not exist yet.
func (o Output) sharesFile(other Output) bool {
	target, _ := renameTarget(o.Path)
	if target == "" || other.Path == "" || other.Path == "-" {
		return false
	}
	dir, err := os.Stat(filepath.Dir(o.Path))
	otherDir, otherErr := os.Stat(filepath.Dir(other.Path))
	sameName := err == nil && otherErr == nil && os.SameFile(dir, otherDir) && filepath.Base(o.Path) == filepath.Base(other.Path)
	return sameName || IsAnyOf(o.Path, []string{other.Path})
}

// CheckOutputs returns an error for each output that would replace an input, another output or a file of another kind. A command
// calls it before its work. It skips the paths "", for no output, and "-", for standard output.
func CheckOutputs(inputs []string, outputs ...Output) error {
	var errs []error
	for i, o := range outputs {
		if o.Path == "" || o.Path == "-" {
			continue
		}
		if j := slices.IndexFunc(outputs[:i], o.sharesFile); j >= 0 {
			errs = append(errs, fmt.Errorf("%s and %s are both %s: expected different files", outputs[j].Flag, o.Flag, o.Path))
			continue
		}
		err := o.Kind.check(o.Path)
		if IsAnyOf(o.Path, inputs) {
			err = errors.New("it is an input")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s %s cannot be written: %w", o.Flag, o.Path, err))
		}
	}
	return errors.Join(errs...)
}

// CheckDirectory is CheckOutputs for the files, by name, that a command writes to the directory of a flag.
func CheckDirectory(flag, dir string, files map[string]Kind) error {
	var outputs []Output
	for _, name := range slices.Sorted(maps.Keys(files)) {
		outputs = append(outputs, Output{flag, filepath.Join(dir, name), files[name]})
	}
	return CheckOutputs(nil, outputs...)
}
