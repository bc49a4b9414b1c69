package workload

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// A Workload is a parsed workload file.
type Workload struct {
	Name string // the file name without its extension
	// About is the first paragraph.
	About   string
	Define  *pgbench.Script // nil: none, as with the following
	Setup   *pgbench.Script
	Finish  *pgbench.Script
	Start   *pgbench.Script
	Tables  []Table
	Scripts []*pgbench.Script
	Mixes   []Mix
	Phases  []string
	Levels  []string
	Checks  []string
}

// A Table is one that a workload fills.
type Table struct {
	Name  string
	Count string // an expression
	Rows  *pgbench.Script
}

// A Mix has a weight for each script, in their order. The first is the default.
type Mix struct {
	Name      string
	Weights   []int
	Terminals *Terminals // nil: a rate or a closed loop sets the pace
}

//go:embed standard
var standard embed.FS

// Ending is the extension of workload files.
const Ending = ".load"

// Standard returns the names of the standard workloads.
func Standard() []string {
	files, _ := fs.Glob(standard, "standard/*"+Ending)
	for i, f := range files {
		files[i] = strings.TrimSuffix(path.Base(f), Ending)
	}
	return files
}

// OpenStandard returns a standard workload.
func OpenStandard(name string) (*Workload, error) {
	text, err := standard.ReadFile("standard/" + name + Ending)
	if err != nil {
		return nil, fmt.Errorf("there is no standard workload %s: expected one of %s", name, strings.Join(Standard(), ", "))
	}
	return Parse(name+Ending, string(text))
}

// A section is the text after a heading in brackets.
type section struct {
	kind, name, rest string
	line             int // of the first line after the heading
	text             string
}

// Parse reads a workload. Errors name the file and the line.
func Parse(file, text string) (*Workload, error) {
	w := &Workload{Name: path.Base(strings.ReplaceAll(file, `\`, "/"))}
	if ending := path.Ext(w.Name); strings.EqualFold(ending, Ending) {
		w.Name = strings.TrimSuffix(w.Name, ending)
	}
	about, sections := splitSections(text)
	w.About = about
	for _, s := range sections {
		if err := w.addSection(file, s); err != nil {
			var placed *pgbench.Error
			if errors.As(err, &placed) {
				return nil, err
			}
			return nil, fmt.Errorf("%s:%d: [%s]: %w", file, s.line-1, s.kind, err)
		}
	}
	if len(w.Scripts) == 0 {
		return nil, fmt.Errorf("%s: no [script NAME]", file)
	}
	if len(w.Mixes) == 0 {
		w.Mixes = []Mix{{Weights: slices.Repeat([]int{1}, len(w.Scripts))}}
	}
	for i := range w.Mixes {
		w.Mixes[i].Weights = append(w.Mixes[i].Weights, make([]int, len(w.Scripts)-len(w.Mixes[i].Weights))...)
	}
	return w, nil
}

// splitSections returns the text before the first section, and the sections.
func splitSections(text string) (about string, all []section) {
	number, begin, end := 0, 0, 0
	for line := range strings.Lines(text) {
		number++
		end += len(line)
		trimmed := strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") && strings.HasSuffix(trimmed, "]") {
			words := strings.Fields(trimmed[1 : len(trimmed)-1])
			s := section{line: number + 1}
			for i, word := range []*string{&s.kind, &s.name} {
				if i < len(words) {
					*word = words[i]
				}
			}
			if len(words) > 2 {
				s.rest = strings.Join(words[2:], " ")
			}
			all = append(all, s)
			begin = end
			continue
		}
		if len(all) > 0 {
			all[len(all)-1].text = text[begin:end]
		} else if trimmed != "" {
			about = strings.TrimSpace(about + " " + trimmed)
		}
	}
	return about, all
}

// addSection parses a section according to its kind, and stores the result in w. file is for errors.
func (w *Workload) addSection(file string, s section) (err error) {
	once := func(to **pgbench.Script) error {
		if *to != nil {
			return errors.New("there was one before")
		}
		*to, err = pgbench.ParseAt(file, s.text, s.line)
		return err
	}
	switch s.kind {
	case "define":
		return once(&w.Define)
	case "setup":
		return once(&w.Setup)
	case "finish":
		return once(&w.Finish)
	case "start":
		return once(&w.Start)
	case "rows":
		if s.name == "" || s.rest == "" {
			return errors.New("expected a table and its number of rows, such as [rows account 1000 * :scale]")
		}
		rows, err := pgbench.ParseRows(file, s.text, s.line)
		w.Tables = append(w.Tables, Table{s.name, s.rest, rows})
		return err
	case "script":
		if s.name == "" || s.rest != "" || w.scriptIndex(s.name) >= 0 {
			return errors.New("expected a name that no other script has")
		}
		script, err := pgbench.ParseAt(file, markGuesses(s.text), s.line)
		if err == nil {
			script.Title = s.name
			w.Scripts = append(w.Scripts, script)
		}
		return err
	case "mix":
		return w.addMix(Mix{Name: s.name}, logicalLines(s.text))
	case "terminals":
		return w.addTerminals(s)
	case "phases":
		w.Phases = append(w.Phases, logicalLines(s.text)...)
	case "levels":
		w.Levels = append(w.Levels, logicalLines(s.text)...)
	case "checks":
		w.Checks = append(w.Checks, logicalLines(s.text)...)
	default:
		return errors.New("expected define, setup, rows, finish, start, script, mix, terminals, phases, levels or checks")
	}
	return nil
}

// scriptIndex returns the index of the script with a name, or -1.
func (w *Workload) scriptIndex(name string) int {
	return slices.IndexFunc(w.Scripts, func(s *pgbench.Script) bool { return s.Title == name })
}

// addMix adds a mix. Each line has the name of an earlier script and its weight.
func (w *Workload) addMix(m Mix, lines []string) error {
	m.Weights = make([]int, len(w.Scripts))
	for _, line := range lines {
		name, weight, _ := strings.Cut(line, " ")
		i := w.scriptIndex(name)
		n, err := strconv.Atoi(strings.TrimSpace(weight))
		if i < 0 || err != nil || n < 0 {
			return fmt.Errorf("%q: expected the name of a script above and a weight, such as order 90", line)
		}
		m.Weights[i] = n
	}
	w.Mixes = append(w.Mixes, m)
	return nil
}

// Mix returns the mix of a name, the first one for "".
func (w *Workload) Mix(name string) (Mix, error) {
	if name == "" {
		return w.Mixes[0], nil
	}
	var names []string
	for _, m := range w.Mixes {
		if m.Name == name {
			return m, nil
		}
		if m.Name != "" {
			names = append(names, m.Name)
		}
	}
	return Mix{}, fmt.Errorf("%s has no mix %s: expected one of %s", w.Name, name, strings.Join(names, ", "))
}

// logicalLines returns the non-empty lines, without comments. An indented line continues the previous one. It follows the lexemes of SQL,
// so that a literal in a check keeps its blanks and line ends.
func logicalLines(text string) (all []string) {
	gap := "\n" // the blanks since the last lexeme
	for kind, lexeme := range sqllex.All(text) {
		switch {
		case kind == sqllex.Space:
			gap += lexeme
			continue
		case strings.HasPrefix(lexeme, "--"):
			continue
		case len(all) == 0 || strings.HasSuffix(gap, "\n"):
			all = append(all, lexeme)
		case strings.Contains(gap, "\n"):
			all[len(all)-1] += " " + lexeme
		default:
			all[len(all)-1] += gap + lexeme
		}
		gap = ""
	}
	return all
}
