package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
)

// ErrMissing says that there is no PostgreSQL on this machine.
var ErrMissing = errors.New("postgres: no server found, expected initdb, postgres, psql and pg_isready in one directory on the path")

// ErrUnreachable says that the account of the server, which root has to use, may not enter the folder for the data.
var ErrUnreachable = errors.New("postgres: the server's account cannot reach the directory")

// installDirs are the usual folders of the programs. The latest version is used.
var installDirs = []string{"/usr/lib/postgresql/*/bin", "/opt/homebrew/opt/postgresql*/bin", "/usr/local/opt/postgresql*/bin", "/Library/PostgreSQL/*/bin"}

// Find returns the folder with the programs of PostgreSQL, or ErrMissing.
func Find() (string, error) {
	if found := installations(); len(found) > 0 {
		return found[0], nil
	}
	return "", ErrMissing
}

// FindVersion is like Find for a major version, or else the next later one, which it returns too.
func FindVersion(ctx context.Context, major int) (bin string, found int, err error) {
	for _, dir := range installations() {
		out, _ := exec.CommandContext(ctx, filepath.Join(dir, "postgres"), "--version").Output()
		version, _, _ := strings.Cut(versionInPath.FindString(string(out)), ".")
		if n, _ := strconv.Atoi(version); n >= major && (bin == "" || n < found) {
			bin, found = dir, n
		}
	}
	if bin == "" {
		return "", 0, ErrMissing
	}
	return bin, found, nil
}

// installations returns the directories with the programs of PostgreSQL: those on the path, and then the latest version first.
func installations() []string {
	var found []string
	for _, pattern := range installDirs {
		list, _ := filepath.Glob(pattern)
		sortLatestFirst(list)
		found = append(found, list...)
	}
	return slices.DeleteFunc(append(filepath.SplitList(os.Getenv("PATH")), found...), func(dir string) bool {
		// A folder may have only one of them, as a wrapper for another version's.
		return slices.ContainsFunc([]string{"initdb", "postgres", "psql", "pg_isready"}, func(name string) bool {
			_, err := exec.LookPath(filepath.Join(dir, name))
			return err != nil || !filepath.IsAbs(dir)
		})
	})
}

// versionInPath matches the major version in one of installDirs, such as 15 or 9.6.
var versionInPath = regexp.MustCompile(`[0-9]+(\.[0-9]+)?`)

// sortLatestFirst sorts folders of installations by descending version. Those without a version come last.
func sortLatestFirst(dirs []string) {
	version := func(dir string) float64 {
		v, _ := strconv.ParseFloat(versionInPath.FindString(dir), 64) // 0 if there is none
		return v
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(version(b), version(a)) })
}

// A Server is a running PostgreSQL server.
type Server struct {
	bin, dir string
	dataDir  string // dir, unless StartIn was given a folder
	as       account
	settings []string
	process  *exec.Cmd
	log      bytes.Buffer
	exited   chan struct{} // closed when the process has exited, after exitErr is set
	exitErr  error
}

// Start starts a server with an empty database in a temporary folder, without fsync. settings have the form
// "work_mem=1MB".
func Start(ctx context.Context, settings ...string) (*Server, error) {
	return StartIn(ctx, "", settings...)
}

// StartIn is like Start, but keeps the data in a new folder under parent, unless that is "". It may return ErrUnreachable.
func StartIn(ctx context.Context, parent string, settings ...string) (*Server, error) {
	bin, err := Find()
	if err != nil {
		return nil, err
	}
	return StartFrom(ctx, bin, parent, settings...)
}

// StartFrom is StartIn with the programs in the directory bin.
func StartFrom(ctx context.Context, bin, parent string, settings ...string) (*Server, error) {
	return create(ctx, bin, parent, settings, func(s *Server) error {
		out, err := s.command(ctx, "initdb", "-D", s.data(), "-U", "postgres", "--no-sync", "-A", "trust", "-E", "UTF8", "--locale=C").CombinedOutput()
		if err != nil {
			return fmt.Errorf("postgres: initdb: %w: %s", err, out)
		}
		return nil
	})
}

// Clone starts another server with a copy of all files, which it keeps as StartIn does. s restarts meanwhile.
func (s *Server) Clone(ctx context.Context, parent string) (*Server, error) {
	return create(ctx, s.bin, parent, s.settings, func(clone *Server) error {
		s.stop(fastShutdown, time.Hour)
		err := os.CopyFS(clone.data(), os.DirFS(s.data()))
		if err == nil {
			err = filepath.WalkDir(clone.data(), func(path string, _ fs.DirEntry, err error) error { return cmp.Or(err, clone.as.giveOwnership(path)) })
		}
		return errors.Join(err, os.Chmod(clone.data(), 0o700), s.launch(ctx))
	})
}

func (s *Server) data() string { return filepath.Join(s.dataDir, "data") }

// create makes the directories of a server, lets fill write its data, and starts it.
func create(ctx context.Context, bin, parent string, settings []string, fill func(*Server) error) (s *Server, err error) {
	s = &Server{bin: bin, settings: settings}
	if s.as, err = serverAccount(); err != nil {
		return nil, err
	}
	// The path of a socket is limited to about a hundred bytes, and test folders may be longer.
	if s.dir, err = os.MkdirTemp("", "pg"); err != nil {
		return nil, err
	}
	created := s
	defer func() {
		if err != nil {
			_ = created.Close()
		}
	}()
	if err = s.as.giveOwnership(s.dir); err != nil {
		return nil, err
	}
	if err = s.makeDataDir(ctx, parent); err != nil {
		return nil, err
	}
	if err = fill(s); err != nil {
		return nil, err
	}
	return s, s.launch(ctx)
}

// launch starts the server's process, and waits until it accepts connections.
func (s *Server) launch(ctx context.Context) error {
	args := []string{"-D", s.data(), "-k", s.dir, "-c", "listen_addresses=", "-F"}
	for _, set := range s.settings {
		args = append(args, "-c", set)
	}
	s.log.Reset()
	s.process, s.exited = s.command(context.WithoutCancel(ctx), "postgres", args...), make(chan struct{})
	s.process.Stderr = &s.log
	endWithThread(s.process)
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: no other goroutine may end the thread, or inherit its filter
		err := s.confine()
		if err == nil {
			err = s.process.Start()
		}
		started <- err
		if err == nil {
			s.exitErr = s.process.Wait()
			close(s.exited)
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("postgres: %w", err)
	}
	return s.awaitReady(ctx)
}

// confine keeps the process that this thread starts next from connecting out, if the settings ask for that.
func (s *Server) confine() error {
	if !slices.Contains(s.settings, outbound.Denied) {
		return nil
	}
	s.process.Env = append(s.process.Env, outbound.LibpqEnvironment...)
	if outbound.FilterError() != nil {
		return nil
	}
	version, err := os.ReadFile(filepath.Join(s.data(), "PG_VERSION"))
	if err != nil {
		return err
	}
	major, _ := strconv.Atoi(strings.TrimSpace(string(version))) // 0 for 9.6
	return outbound.FilterThread(major <= 14)
}

// Restart stops the server and starts it again, so that all changes of ALTER SYSTEM apply.
func (s *Server) Restart(ctx context.Context) error {
	s.stop(fastShutdown, time.Hour) // a killed server would leave its processes behind
	return s.launch(ctx)
}

// Both modes disconnect clients. An immediate shutdown writes no checkpoint.
const fastShutdown, immediateShutdown = syscall.SIGINT, syscall.SIGQUIT

// stop shuts the server down, and kills it if that takes too long.
func (s *Server) stop(mode os.Signal, patience time.Duration) {
	if s.process == nil || s.process.Process == nil {
		return
	}
	if s.process.Process.Signal(mode) != nil { // Windows has no signals
		patience = 0
	}
	select {
	case <-s.exited:
	case <-time.After(patience):
		_ = s.process.Process.Kill()
		<-s.exited
	}
}

// maxSocketDir leaves room for the name of the socket.
const maxSocketDir = 80

// makeDataDir sets dataDir to a folder that the server's account can use.
func (s *Server) makeDataDir(ctx context.Context, parent string) (err error) {
	if parent == "" {
		s.dataDir = s.dir
		return nil
	}
	if parent, err = filepath.Abs(parent); err != nil {
		return err
	}
	if s.dataDir, err = os.MkdirTemp(parent, "phantom-postgres"); err != nil {
		return err
	}
	if err := s.as.giveOwnership(s.dataDir); err != nil {
		return err
	}
	if len(s.dataDir) <= maxSocketDir && !strings.ContainsAny(s.dataDir, ` ,'"\`) { // then nothing is outside of parent
		if err := os.Remove(s.dir); err != nil {
			return err
		}
		s.dir = s.dataDir
	}
	probe := s.command(ctx, "postgres", "--version")
	probe.Dir = s.dataDir // the child enters it under the server's account
	if err = probe.Run(); errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w %s", ErrUnreachable, parent)
	}
	return err
}

// command returns a command for a program of PostgreSQL, which runs in the server's folder under its account.
func (s *Server) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(s.bin, name), args...)
	c.Dir = s.dir
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") }) // they are meant for another server
	c.Env = append(c.Env, "TZ=UTC", "LC_ALL=C", "PGTZ=UTC")
	s.as.runAs(c)
	return c
}

// awaitReady waits until the server accepts connections.
func (s *Server) awaitReady(ctx context.Context) error {
	for {
		status, err := os.ReadFile(filepath.Join(s.data(), "postmaster.pid")) // far cheaper than a process
		isStarting := err != nil || bytes.Contains(status, []byte("\nstarting"))
		if !isStarting && s.command(ctx, "pg_isready", "-q", "-h", s.dir).Run() == nil {
			return nil
		}
		select {
		case <-s.exited:
			return fmt.Errorf("postgres: it ended: %w: %s", s.exitErr, s.log.String())
		case <-ctx.Done():
			return fmt.Errorf("postgres: it does not answer: %w", context.Cause(ctx))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Address returns the connection string for clients on this machine.
func (s *Server) Address() string {
	return "host=" + s.dir + " port=5432 user=postgres dbname=postgres"
}

// Close stops the server and removes its folder.
func (s *Server) Close() error {
	s.stop(immediateShutdown, 10*time.Second)
	return errors.Join(os.RemoveAll(s.dataDir), os.RemoveAll(s.dir))
}

// An Answer is the result of a statement: the rows in COPY's text format, or the SQLSTATE of an error. It is an
// alias of an unnamed type, so that lower packages can accept it without an import.
type Answer = struct {
	Rows  []string
	Error string
}

// Run runs statements in one session, and returns the result of each. Statements return rows if they begin with
// SELECT, WITH or VALUES, or have a RETURNING clause.
func (s *Server) Run(ctx context.Context, statements []string) ([]Answer, error) {
	var script strings.Builder
	script.WriteString("\\set VERBOSITY sqlstate\n")
	// The rows of statements that are not wrapped in COPY, such as SHOW, are printed in the same format, but
	// without escapes.
	script.WriteString("\\pset format unaligned\n\\pset tuples_only on\n\\pset fieldsep '\\t'\n\\pset null '\\\\N'\n")
	const mark = "-- behind --"
	for _, sql := range statements {
		sql = strings.TrimRight(strings.TrimSpace(sql), "; \n")
		word, _, _ := strings.Cut(strings.ToLower(sql), " ")
		switch word = strings.TrimLeft(word, "("); {
		case slices.Contains([]string{"select", "with", "values"}, word), strings.Contains(strings.ToLower(sql), " returning "):
			fmt.Fprintf(&script, "COPY (%s\n) TO STDOUT;\n", sql)
		default:
			fmt.Fprintf(&script, "%s\n;\n", sql)
		}
		fmt.Fprintf(&script, "\\echo '%s'\n\\warn '%s'\n", mark, mark)
	}
	psql := s.command(ctx, "psql", "-X", "-q", "-h", s.dir, "-U", "postgres", "-d", "postgres", "-f", "-")
	psql.Stdin = strings.NewReader(script.String())
	var out, errs bytes.Buffer
	psql.Stdout, psql.Stderr = &out, &errs
	if err := psql.Run(); err != nil {
		return nil, fmt.Errorf("postgres: psql: %w: %s", err, errs.String())
	}
	rows, texts := strings.Split(out.String(), mark+"\n"), strings.Split(errs.String(), mark+"\n")
	if len(rows) != len(statements)+1 || len(texts) != len(statements)+1 {
		return nil, fmt.Errorf("postgres: psql answered %d statements, expected %d: %s", len(rows)-1, len(statements), errs.String())
	}
	answers := make([]Answer, len(statements))
	for i := range answers {
		if text := strings.TrimSuffix(rows[i], "\n"); rows[i] != "" {
			answers[i].Rows = strings.Split(text, "\n")
		}
		if _, code, found := strings.Cut(texts[i], "ERROR:"); found {
			answers[i].Error = strings.TrimSpace(strings.SplitN(code, "\n", 2)[0])
		}
	}
	return answers, nil
}
