package validate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// A stamp is what a binary knows of its own source.
type stamp struct {
	version  string // of the module; "" if no proxy or repository can have it
	revision string // commit of the checkout that it was built in; "" if there was none, or if that had changes
	dir      string // of the module at build time; "" if it was built with -trimpath
	hasCgo   bool   // it has the fast SQL parser
}

// ownStamp returns the stamp of this binary.
func ownStamp() (s stamp) {
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		s.dir = filepath.Join(filepath.Dir(file), "..", "..", "..", "..")
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return s
	}
	if v := info.Main.Version; strings.HasPrefix(v, "v") && !strings.Contains(v, "+dirty") && info.Main.Replace == nil {
		s.version = v
	}
	settings := map[string]string{}
	for _, x := range info.Settings {
		settings[x.Key] = x.Value
	}
	s.hasCgo = settings["CGO_ENABLED"] == "1"
	if settings["vcs.modified"] == "false" {
		s.revision = settings["vcs.revision"]
	}
	return s
}

// findSource returns the checkout of PhantomDB around the working directory, as the other commands measure that.
// Elsewhere it returns the source of the binary with the stamp. scratch is an empty directory. isOwn says that the stamp
// proves the source to be that of the binary.
func findSource(ctx context.Context, c *cli.Console, own stamp, scratch string) (s *gorunner.Side, isOwn bool, err error) {
	if _, err := exec.LookPath("go"); err != nil {
		return nil, false, errors.New("there is no go command in PATH, which builds the suites: install Go from https://go.dev/dl")
	}
	here, err := os.Getwd()
	if err != nil {
		return nil, false, err
	}
	for dir := here; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if hasModule(dir) {
			return workingTree(ctx, dir), false, nil
		}
	}
	if own.revision != "" && hasModule(own.dir) {
		if s, err = checkOut(ctx, own, scratch); err == nil || own.version == "" {
			return s, true, err
		}
	}
	switch {
	case own.version != "":
		s, err = download(ctx, c, own.version, scratch)
		return s, true, err
	case hasModule(own.dir):
		return workingTree(ctx, own.dir), false, nil
	}
	return nil, false, errors.New("this binary has no version, and the source that it was built from is gone: run it in a clone of PhantomDB, " +
		"or install it with go install " + module + "/harness/cmd/phantom@latest")
}

var moduleLine = regexp.MustCompile(`(?m)^module ` + regexp.QuoteMeta(module) + `\s*$`)

// hasModule reports whether dir is the root of PhantomDB's module.
func hasModule(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return dir != "" && err == nil && moduleLine.Match(text)
}

// workingTree returns the source in a directory, as it is now.
func workingTree(ctx context.Context, dir string) *gorunner.Side {
	commit, err := gorunner.DescribeTree(ctx, dir)
	if err != nil {
		return &gorunner.Side{Dir: dir, Title: "in " + dir}
	}
	return &gorunner.Side{Dir: dir, Title: commit}
}

// checkOut returns the commit that the binary was built from: the checkout itself, or a copy if that has moved on.
func checkOut(ctx context.Context, own stamp, scratch string) (*gorunner.Side, error) {
	head, err := gorunner.Git(ctx, own.dir, "rev-parse", "HEAD")
	if err != nil {
		return nil, err
	}
	if changes, err := gorunner.Git(ctx, own.dir, "status", "--porcelain"); err == nil && changes == "" && head == own.revision {
		return workingTree(ctx, own.dir), nil
	}
	dir := filepath.Join(scratch, "source")
	if err := gorunner.CloneAt(ctx, own.dir, dir, own.revision); err != nil {
		return nil, err
	}
	s := workingTree(ctx, dir)
	s.Env = []string{"GOWORK=off"}
	return s, nil
}

// checkOutRevision returns --revision of the clone around the working directory, in a temporary worktree. That always has the same
// directory, so Go's build cache serves the next revision.
func (v *validation) checkOutRevision(ctx context.Context) (*gorunner.Side, error) {
	if root, err := benchio.FindModule(); err != nil || !hasModule(root) {
		return nil, errors.New("--revision: the working directory is in no clone of PhantomDB: run validate in one")
	}
	v.workspace = gorunner.NewWorkspace(v.console, v.display, "validate", "")
	if err := v.workspace.Open(ctx); err != nil {
		return nil, err
	}
	commit, err := v.workspace.ResolveCommit(ctx, v.options.revision)
	if err != nil {
		return nil, fmt.Errorf("--revision %q: expected a commit of this clone%s", v.options.revision, v.workspace.ShallowHint(ctx))
	}
	s, err := v.workspace.CheckOut(ctx, "validate", commit)
	if err != nil {
		return nil, err
	}
	return &gorunner.Side{Dir: s.Dir, Title: s.Title, Env: []string{"GOWORK=off"}}, nil
}

// download returns a version from the module cache, where go install has left it. The go command fetches it again if
// it is gone.
func download(ctx context.Context, c *cli.Console, version, scratch string) (*gorunner.Side, error) {
	s := &gorunner.Side{Title: version, Env: []string{"GOWORK=off"}}
	var out strings.Builder
	if _, err := c.GoTest(ctx, []string{"-C", scratch, "mod", "download", "-json", module + "@" + version}, s.Env, &out); err != nil {
		return nil, err
	}
	var found struct{ Dir, Error string }
	text := out.String()
	if err := json.NewDecoder(strings.NewReader(text[max(strings.IndexByte(text, '{'), 0):])).Decode(&found); err != nil {
		found.Error = strings.TrimSpace(text)
	}
	if found.Dir == "" {
		return nil, fmt.Errorf("cannot get the source of this version: %s\nrun validate in a clone of PhantomDB instead", found.Error)
	}
	s.Dir = found.Dir
	return s, nil
}
