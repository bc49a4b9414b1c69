package hostbinary

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// build builds a static binary from this program's source, with the tags of .ci/publish/binaries. Go's cache makes the next build a link.
func (f *Finder) build(ctx context.Context, p Platform) (*Binary, error) {
	scratch, err := os.MkdirTemp("", "phantom-build")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	env, link := []string{"GOOS=" + p.OS, "GOARCH=" + p.Arch, "CGO_ENABLED=0"}, "-ldflags=-s -w"
	if cc := f.compilerFor(ctx, p, scratch); cc != "" {
		env = append(env, "CGO_ENABLED=1", "CC="+cc)
		link += " -extldflags=-static"
	}
	path, dir := filepath.Join(scratch, programName), f.sourceDir
	args := []string{"build", "-o", path, fmt.Sprint("-buildvcs=", commitOf(f.own) != "")}
	if f.own.Main.Sum != "" { // go install has fetched it; as a requirement, it has that version again
		dir = scratch
		args = append(args, "-mod=mod")
		env = append(env, "GOWORK=off")
		if err := os.WriteFile(filepath.Join(dir, "go.mod"), fmt.Appendf(nil, "module host\nrequire %s %s\n", f.own.Main.Path, f.own.Main.Version), 0o600); err != nil {
			return nil, err
		}
	} else if _, err := os.Stat(dir); err != nil {
		dir = "" // the working directory may be in a clone
	}
	f.remark("building a static binary for %v, which takes minutes the first time", p)
	cmd := exec.CommandContext(ctx, "go", append(args, "-trimpath", "-tags=pebblegozstd,netgo,osusergo", link, f.own.Path)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("this is no release, and go build has failed: %w: %s", err, textfmt.LastLines(string(out), 3))
	}
	return f.load(path, p)
}

// compilerFor returns a C compiler that links static programs for a platform, or "". Some distributions omit the static C library.
func (f *Finder) compilerFor(ctx context.Context, p Platform, scratch string) string {
	if p.OS != "linux" {
		return ""
	}
	machine := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[p.Arch]
	names := []string{machine + "-linux-gnu-gcc", machine + "-linux-musl-gcc"}
	if p == f.platform {
		names = append([]string{"gcc"}, names...)
	}
	for _, name := range names {
		cmd := exec.CommandContext(ctx, name, "-static", "-o", filepath.Join(scratch, "empty"), "-x", "c", "-")
		cmd.Stdin = strings.NewReader("int main(void) { return 0; }")
		if cmd.Run() == nil {
			return name
		}
	}
	return ""
}
