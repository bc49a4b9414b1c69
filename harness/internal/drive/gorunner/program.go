package gorunner

import (
	"context"
	"debug/buildinfo"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// Program returns an executable of a main package, as the side's sources are now. It builds one in the directory to, unless the go
// command finds one up to date: in its cache, where go tool and go run leave theirs, or in the file candidate.
func (s *Side) Program(ctx context.Context, c *cli.Console, pkg, candidate, to string) (string, error) {
	// With -n the go command compares the hashes of all inputs, and prints what it would do. An error means a build, which reports it.
	lastCommand := func(args ...string) string {
		text, err := s.goCommand(ctx, c, args, []string{pkg})
		if err != nil {
			return ""
		}
		text = strings.TrimSpace(text)
		return text[strings.LastIndexByte(text, '\n')+1:]
	}
	if cached := lastCommand("run", "-n"); filepath.IsAbs(cached) && benchio.Exists(cached) {
		return cached, nil
	}
	if info, err := buildinfo.ReadFile(candidate); err == nil {
		stamp := "-buildvcs=false"
		if slices.ContainsFunc(info.Settings, func(x debug.BuildSetting) bool { return x.Key == "vcs" }) {
			stamp = "-buildvcs=true"
		}
		if lastCommand("build", "-n", stamp, "-o", candidate) == "touch "+candidate {
			return candidate, nil
		}
	}
	file := filepath.Join(to, filepath.Base(pkg))
	_, err := s.goCommand(ctx, c, []string{"build", "-buildvcs=false", omitDebugFlag, "-o", file}, []string{pkg})
	return file, err
}
