package migration

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A file is one of SQL.
type file struct {
	path     string
	absolute string // with slashes
	text     string
	tool     *tool
	isDown   bool // or skipped on the way up for another reason
	// The tool orders the files of one root by their sortKey, which is empty if the name has no version.
	root, sortKey string
	// group is the directory in which it was found. It is empty if the user has named the file.
	group string
}

// refuseFile returns the error for a file that cannot be run as its tool would run it.
func refuseFile(place, format string, args ...any) error {
	return fmt.Errorf("%s: %s. Use --migrate to run your migration tool on the copy", place, fmt.Sprintf(format, args...))
}

// Read returns the way up of files and directories, as their tool runs it. Files for the way down run only if no others are named.
func Read(paths []string, choice Transactions) (*Files, error) {
	var files []*file
	for _, arg := range paths {
		names, group, err := filesBelow(arg)
		if err != nil {
			return nil, fmt.Errorf("--change: %w", err)
		}
		before := len(files)
		for _, name := range names {
			f, err := openFile(name, group)
			if err != nil {
				return nil, err
			}
			if f != nil && (group == "" || !f.isDown) {
				files = append(files, f)
			}
		}
		if group != "" && len(files) == before {
			return nil, fmt.Errorf("--change %s: it has no statement", arg)
		}
	}
	if up := slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.isDown }); len(up) > 0 {
		files = up
	}
	m, err := filesOf(files, choice)
	if err == nil && len(m.Steps) == 0 {
		err = fmt.Errorf("--change %s: it has no statement", strings.Join(paths, ", "))
	}
	return m, err
}

// ReadDiff returns the way up of the files in the output of git diff --name-status. It returns no steps if none is a migration.
func ReadDiff(diff string, choice Transactions) (*Files, error) {
	var files []*file
	for line := range strings.Lines(diff) {
		fields := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
		if len(fields) < 2 {
			return nil, fmt.Errorf("--git-diff: %q: expected a line of git diff --name-status", fields[0])
		}
		status, name := fields[0], fields[len(fields)-1]
		isMoved := status == "R100" && migrationName(fields[1]) == migrationName(name)
		if status == "D" || isMoved {
			continue
		}
		if unquoted, err := strconv.Unquote(name); err == nil {
			name = unquoted
		}
		f, err := openFile(name, filepath.Dir(name))
		switch {
		case err != nil:
			return nil, err
		case f == nil || f.isDown:
		case status != "A" && !f.tool.repeatable.matches(f.absolute):
			return nil, refuseFile(name, "an existing migration has changed, and only its tool knows whether it runs again")
		default:
			files = append(files, f)
		}
	}
	slices.SortFunc(files, func(a, b *file) int { return compareNumbered(a.path, b.path) })
	return filesOf(files, choice)
}

// filesBelow returns the files of a directory in the order of their numbers, or else the argument itself without a group.
func filesBelow(arg string) (names []string, group string, err error) {
	if info, err := os.Stat(arg); err != nil || !info.IsDir() {
		return []string{arg}, "", err
	}
	root := arg + string(filepath.Separator) // which follows a link
	err = filepath.WalkDir(root, func(name string, entry os.DirEntry, err error) error {
		switch {
		case err != nil:
		case !entry.IsDir():
			names = append(names, name)
		case entry.Name() == ".git":
			return filepath.SkipDir
		}
		return err
	})
	slices.SortFunc(names, compareNumbered)
	return names, arg, err
}

func compareNumbered(a, b string) int { return strings.Compare(padNumbers(a), padNumbers(b)) }

func padNumbers(name string) string {
	return pattern(`\d+`).compiled().ReplaceAllStringFunc(name, func(number string) string { return fmt.Sprintf("%020s", number) })
}

// migrationName returns the end of a path that names a migration. It includes the directory if each migration has its own.
func migrationName(slashed string) string {
	return pattern(`[^/]*(/(up|migration)\.sql)?\z`).compiled().FindString(slashed)
}

// openFile reads a file and finds its tool. It returns nil for one that is certainly no migration.
func openFile(name, group string) (*file, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	f := &file{path: name, absolute: filepath.ToSlash(absolute), group: group}
	isNamed := group == ""
	if metadata.matches(f.absolute) || (!isNamed && path.Ext(name) == ".txt") {
		return nil, nil
	}
	f.text, err = source.ReadText(name)
	switch isSQL := pattern(`(?i)\.(pg?)?sql$`).matches(name); {
	case path.Ext(name) == ".go" && !f.isNumbered() && strings.Contains(f.text, "//go:embed"): // it only ships the SQL
		return nil, nil
	case code.matches(name) || (!isNamed && !isSQL):
		return nil, refuseFile(name, "it may be a migration, but it is not SQL")
	case err != nil:
		return nil, err
	}
	if err := f.recognize(); err != nil {
		return nil, err
	}
	// slim_down.sql is a way up, unless there is a slim_up.sql.
	if stem, ok := strings.CutSuffix(name, "down.sql"); ok {
		_, err := os.Stat(stem + "up.sql")
		f.isDown = f.isDown || err == nil || psql.skipped.matches(f.absolute)
	}
	if !isNamed && !f.isDown && f.tool == psql && unknownDownPath.matches(f.absolute) {
		return nil, refuseFile(name, "its name suggests the way down of an unknown tool")
	}
	return f, nil
}

func (f *file) isNumbered() bool { return pattern(`\A\d`).matches(migrationName(f.absolute)) }

// hasVersion also accepts a V before the number.
func (f *file) hasVersion() bool { return pattern(`\A[Vv]?\d`).matches(migrationName(f.absolute)) }

// hasNumberAnywhere also accepts migration_0042.sql. That gives no order, but suggests a tool.
func (f *file) hasNumberAnywhere() bool { return pattern(`\d`).matches(migrationName(f.absolute)) }

// recognize finds the first tool that claims the file.
func (f *file) recognize() error {
	for _, t := range tools {
		_, hasProject := t.project.read(f.path)
		if t.marker.matches(f.text) || t.path.matches(f.absolute) || (hasProject && f.isNumbered()) {
			f.setTool(t)
			return nil
		}
		for root := f.absolute; t.order == byPlan && root != path.Dir(root); {
			root = path.Dir(root)
			plan, err := os.ReadFile(path.Join(root, t.plan))
			if err != nil {
				continue
			}
			name := strings.TrimPrefix(f.absolute, root+"/")
			rank, isListed := t.ranks(string(plan))[name]
			f.tool, f.root, f.isDown = t, root, t.skipped.matches(name)
			if isListed {
				f.sortKey = padNumbers(strconv.Itoa(rank))
			} else if !f.isDown && f.group != "" {
				return refuseFile(f.path, "%s does not list it", t.plan)
			}
			return nil
		}
	}
	f.setTool(psql)
	return nil
}

// setTool applies the conventions of a tool without a plan.
func (f *file) setTool(t *tool) {
	name := migrationName(f.absolute)
	f.tool, f.root, f.isDown = t, strings.TrimSuffix(f.absolute, name), t.skipped.matches(f.absolute)
	switch {
	case t.repeatable.matches(f.absolute):
		f.root, f.sortKey = "", strings.ReplaceAll(strings.TrimSuffix(name, path.Ext(name)), "_", " ") // a letter sorts after all versions
	case t.order == byVersion:
		version, _, _ := strings.Cut(name[1:], "__")
		version = pattern(`(\.0+)+$`).compiled().ReplaceAllString(strings.ReplaceAll(version, "_", "."), "")
		f.root, f.sortKey = "", padNumbers(version)
	case t.order == byNumber && f.isNumbered():
		f.sortKey = padNumbers(name)
	case t.order == byName && f.isNumbered():
		f.sortKey = name
	}
}

// resolveTools gives files without a marker the tool of their neighbours. Among files of several tools, only a number says
// whether and when one runs.
func resolveTools(files []*file) error {
	for _, f := range files {
		i := slices.IndexFunc(files, func(other *file) bool { return other.tool.isMarkerOptional && other.root == f.root })
		if f.tool == psql && f.isNumbered() && i >= 0 {
			f.setTool(files[i].tool)
		}
	}
	for _, f := range files {
		if f.group == "" || f.sortKey != "" || f.hasVersion() {
			continue
		}
		if i := slices.IndexFunc(files, func(other *file) bool { return other.group == f.group && other.tool != f.tool }); i >= 0 {
			return refuseFile(f.path, "it has no number, and %s beside it is for %s, which may not run it", files[i].path, files[i].tool.name)
		}
	}
	return nil
}

// addFiles adds the statements of files. Consecutive files of one tool and root are one run of that tool, in its order.
func (m *Files) addFiles(files []*file, choice Transactions) error {
	if err := resolveTools(files); err != nil {
		return err
	}
	var errs []error
	for rest := files; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].tool == rest[0].tool && rest[n].root == rest[0].root {
			n++
		}
		run := rest[:n]
		rest = rest[n:]
		if !slices.ContainsFunc(run, func(f *file) bool { return f.sortKey == "" || f.isDown }) {
			slices.SortStableFunc(run, func(a, b *file) int { return strings.Compare(a.sortKey, b.sortKey) })
		}
		var steps Steps
		for i, f := range run {
			if i > 0 && f.tool.order == byVersion && f.sortKey == run[i-1].sortKey {
				return refuseFile(f.path, "%s has the same version", run[i-1].path)
			}
			more, err := m.stepsOf(f, f.distinctPath(files), choice)
			steps = append(steps, more...)
			errs = append(errs, err)
		}
		if run[0].tool.scope == perRun {
			steps = steps.inTransaction(false)
		}
		m.Steps = append(m.Steps, steps...)
	}
	return errors.Join(errs...)
}

// distinctPath returns the path, so that its places have as many directories as tell it from the other files.
func (f *file) distinctPath(files []*file) string {
	parts := strings.Split(filepath.ToSlash(filepath.Clean(f.path)), "/")
	from := len(parts) - 1
	for _, other := range files {
		for from > 0 && other.absolute != f.absolute && strings.HasSuffix(other.absolute, "/"+path.Join(parts[from:]...)) {
			from--
		}
	}
	switch from {
	case len(parts) - 1:
		return f.path
	case 0:
		return "." + statementtimes.PlaceMark + path.Join(parts...)
	}
	return strings.Join(parts[:from], "/") + statementtimes.PlaceMark + path.Join(parts[from:]...)
}
