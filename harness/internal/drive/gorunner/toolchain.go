package gorunner

import (
	"context"
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

var (
	goLine        = regexp.MustCompile(`(?m)^go\s+(1\S+)`)
	toolchainLine = regexp.MustCompile(`(?m)^toolchain\s+(go1\S+)`)
)

// wantedGo returns the version of Go that the side's go.work or go.mod names. isPinned says that a toolchain line does.
func (s *Side) wantedGo() (name string, isPinned bool) {
	file := filepath.Join(s.Dir, "go.mod")
	if s.InWorkspace() {
		file = s.env.GOWORK
	}
	text, _ := os.ReadFile(file) // the go command reports a missing file
	if match := toolchainLine.FindSubmatch(text); match != nil {
		return string(match[1]), true
	}
	if match := goLine.FindSubmatch(text); match != nil {
		return "go" + string(match[1]), false
	}
	return "", false
}

// SeparateToolchains gives each of two configured sides its own Go, if they name different ones and would get the same. That is so with
// GOTOOLCHAIN=local, and the go command never switches to an older version. An error means that the upgrade is not measured.
func (w *Workspace) SeparateToolchains(ctx context.Context, sides [2]*Side) error {
	inUse := strings.Fields(sides[1].GoVersion + " ?")[0]
	base, basePins := sides[0].wantedGo()
	head, headPins := sides[1].wantedGo()
	// A go line is only a minimum. If the Go in use is a later release than both name, the line does not choose it.
	isChosen := basePins || headPins || (version.Lang(inUse) == version.Lang(head) && version.Lang(base) != version.Lang(head))
	if base == head || base == "" || head == "" || sides[0].GoVersion != sides[1].GoVersion || !isChosen {
		return nil
	}
	for _, s := range sides {
		name, isPinned := s.wantedGo()
		// Without a toolchain line, a side takes the Go in use, unless the other side's go line has chosen that one.
		if name == inUse || (!isPinned && (basePins || headPins || s == sides[1])) {
			continue
		}
		if name == version.Lang(name) && !isOlder(name, 21) {
			name += ".0"
		}
		w.Progress.SetText("getting " + name + ", after")
		own := s.clone()
		own.Env = append(own.Env, "GOTOOLCHAIN="+name)
		if err := w.readSettings(ctx, own); err != nil {
			return fmt.Errorf("%s names %s, which GOTOOLCHAIN cannot get: %s", s.Title, name, textfmt.LastLines(err.Error(), 1))
		}
		*s = *own
	}
	return nil
}
