package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A goEnv has the settings of the go command in a folder that affect the build.
type goEnv struct{ GOFLAGS, GOVERSION, GOWORK, GOROOT, GOMODCACHE, GOOS, GOARCH string }

// readGoEnv asks the go command for its settings. It uses the Go version that the module selects.
func (s *Side) readGoEnv(ctx context.Context, c *cli.Console) (g goEnv, err error) {
	text, err := s.goCommand(ctx, c, []string{"env", "-json", "GOFLAGS", "GOVERSION", "GOWORK", "GOROOT", "GOMODCACHE", "GOOS", "GOARCH"}, nil)
	if err != nil {
		return g, err
	}
	if i := strings.IndexByte(text, '{'); i >= 0 { // go may print downloads before
		err = json.Unmarshal([]byte(text[i:]), &g)
	}
	return g, err
}

// Configure resolves the modules of a checked-out side with the working tree's GOWORK, and runs --prepare in it. It records the
// side's Go version and GOFLAGS, and gives it a folder for its binaries.
func (w *Workspace) Configure(ctx context.Context, s *Side) (err error) {
	if s.Dir == "" || s.BuildDir != "" {
		return nil // it is a test binary, or the same as the other side
	}
	if s.BuildDir, err = os.MkdirTemp(w.buildDir, ""); err != nil {
		return err
	}
	if s.CheckedOut {
		own, err := (&Side{Dir: w.Root}).readGoEnv(ctx, w.Console)
		if err != nil {
			return err
		}
		if err := w.resolveModules(ctx, s, own.GOWORK, s.BuildDir); err != nil {
			return fmt.Errorf("%s: %w", s.Title, err)
		}
		if err := w.runPrepareCommand(ctx, s); err != nil {
			return err
		}
	}
	g, err := s.readGoEnv(ctx, w.Console)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Title, err)
	}
	s.GoVersion, s.goFlags = g.GOVERSION, g.GOFLAGS
	if s.hooked, err = s.withTurnHooks(g); err != nil {
		s.hooked, s.whyNoHooks = nil, err.Error()
	}
	return nil
}

// runPrepareCommand runs the user's preparation command in a checked-out tree, once. It does not change the working tree.
func (w *Workspace) runPrepareCommand(ctx context.Context, s *Side) error {
	t := w.trees[s.repository]
	if w.Prepare == "" || t.prepared {
		return nil
	}
	w.Progress.SetText("running " + w.Prepare + " for " + s.Title + ", after")
	shell, flag := cli.Shell()
	var said strings.Builder
	status, err := w.Console.Program(s.Dir, shell)(ctx, []string{flag, w.Prepare}, s.Env, &said)
	if err == nil && status != 0 {
		err = fmt.Errorf("%s: status %d:\n%s", w.Prepare, status, textfmt.LastLines(said.String(), 20))
	}
	if t.prepared = err == nil; err != nil {
		return fmt.Errorf("%s: --prepare: %w", s.Title, err)
	}
	return nil
}

// Compile builds the listed test binaries of a configured side. It reuses a binary of the other side if the sources are equal.
func (w *Workspace) Compile(ctx context.Context, s, other *Side) error {
	for i, pkg := range sorting.Keys(s.Binaries) {
		b := s.Binaries[pkg]
		if b.File != "" {
			continue
		}
		if o := other.Binaries[pkg]; o != nil && o.Fingerprint == b.Fingerprint && o.File != "" {
			b.File, b.linkArgs, b.WhyNoHooks = o.File, o.linkArgs, o.WhyNoHooks
			continue
		}
		file := filepath.Join(s.BuildDir, fmt.Sprintf("%d.test", i))
		b.WhyNoHooks = s.whyNoHooks
		linkArgs, err := cmp.Or(s.hooked, s).buildTest(ctx, w.Console, pkg, file, w.pathFlags(s))
		if err != nil && s.hooked != nil && ctx.Err() == nil {
			b.WhyNoHooks = fmt.Sprintf("the hooks in package testing do not build with %s (%s)", s.GoVersion, textfmt.LastLines(err.Error(), 1))
			linkArgs, err = s.buildTest(ctx, w.Console, pkg, file, w.pathFlags(s))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.Title, err)
		}
		b.File, b.linkArgs = file, linkArgs
	}
	return nil
}

// buildTest builds the test binary of a package, and returns the linker's arguments. The linker's inputs stay in the
// directory of file.
func (s *Side) buildTest(ctx context.Context, c *cli.Console, pkg, file string, flags []string) (linkArgs []string, err error) {
	args := append([]string{"test", "-c", "-o", file}, flags...)
	keeping := s.clone()
	keeping.Env = append(keeping.Env, "GOTMPDIR="+filepath.Dir(file))
	output, err := keeping.goCommand(ctx, c, append(slices.Clip(args), "-x", "-work"), []string{pkg})
	if err != nil && ctx.Err() == nil {
		// The commands that -x prints would bury the compiler's message.
		if _, plain := s.goCommand(ctx, c, args, []string{pkg}); plain != nil {
			err = plain
		}
	}
	return linkerArguments(output), err
}

// pathFlags returns build flags that give both sides the same file paths. Otherwise a benchmark that logs
// its position would allocate more on the side with the longer path.
func (w *Workspace) pathFlags(s *Side) (flags []string) {
	switch {
	case s.Dir == "" || strings.Contains(s.goFlags, "-trimpath"):
	case strings.Contains(s.goFlags, "-gcflags"):
		flags = []string{"-trimpath"} // another -gcflags would replace those of the user
	case s.Dir != w.Root:
		trim := quoteFlag("-trimpath=" + s.Dir + "=>" + w.Root + ";" + s.repository + "=>" + w.repository)
		for _, module := range s.modules {
			flags = append(flags, "-gcflags="+module+"/...="+trim)
		}
	}
	return flags
}

// writeOverlay stores the contents of some source files in dir, and returns the build flag that uses them. nil hides a file.
func writeOverlay(dir string, files map[string][]byte) (flag string, _ error) {
	replace := map[string]string{}
	for name, content := range files {
		replace[name] = ""
		if content == nil {
			continue
		}
		replace[name] = filepath.Join(dir, fmt.Sprint(len(replace), "-", filepath.Base(name)))
		if err := os.WriteFile(replace[name], content, 0o666); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return "-overlay=" + file, os.WriteFile(file, overlay, 0o666)
}

// quoteFlag quotes a compiler flag for the go command.
func quoteFlag(flag string) string {
	if !strings.ContainsAny(flag, " \t'") {
		return flag
	}
	if strings.Contains(flag, "'") {
		return `"` + flag + `"`
	}
	return "'" + flag + "'"
}

// goCommand runs the go command with the side's settings and returns its output. An error has the end of the
// output.
func (s *Side) goCommand(ctx context.Context, c *cli.Console, args, packages []string) (string, error) {
	all := append([]string{"-C", s.Dir}, args...)
	if args[0] != "env" && args[0] != "tool" {
		all = append(all, s.flags...)
	}
	var said strings.Builder
	run := c.GoTest
	if s.goProgram != "" {
		run = c.Program("", s.goProgram)
	}
	status, err := run(ctx, append(all, packages...), s.Env, &said)
	if err == nil && status != 0 {
		err = fmt.Errorf("go %s: status %d:\n%s", strings.Join(append(args, packages...), " "), status, textfmt.LastLines(said.String(), 20))
	}
	return said.String(), err
}
