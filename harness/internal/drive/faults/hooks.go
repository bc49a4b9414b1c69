package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
)

// A hook has the user's commands that begin and heal a fault.
type hook struct{ begin, heal commandLine }

// Hooks are the hooks by the kind of fault.
type Hooks map[fault.Kind]*hook

// A commandLine is a program and its arguments. It runs without a shell, so that no argument is expanded.
type commandLine []string

// Add parses a hook such as "crash=./stop.sh {node}". heals says that it is the heal command.
func (hooks Hooks) Add(text string, heals bool) error {
	name, command, ok := strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	if !ok || name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return errors.New("expected a lowercase name, and a command, such as 'crash=./crash.sh {node}'")
	}
	words, err := textfmt.SplitWords(command)
	if err != nil {
		return err
	}
	h := hooks[fault.Kind(name)]
	if h == nil {
		h = &hook{}
		hooks[fault.Kind(name)] = h
	}
	to := &h.begin
	if heals {
		to = &h.heal
	}
	if *to != nil {
		return fmt.Errorf("%s already has such a command", name)
	}
	*to = words
	return nil
}

// kinds returns the kinds of fault that the user has commands for.
func (hooks Hooks) kinds() []fault.Kind { return slices.Sorted(maps.Keys(hooks)) }

// validate returns an error for a fault without a begin command. The heal command is optional: a restart, for example, ends by itself.
func (hooks Hooks) validate() error {
	for _, kind := range hooks.kinds() {
		if hooks[kind].begin == nil {
			return fmt.Errorf("--heal-hook %s: there is no --fault-hook of that name", kind)
		}
	}
	return nil
}

// hookTimeout is how long a command may take.
const hookTimeout = time.Minute

// run runs the command, with {node}, {host} and {address} replaced by those of a node. It does nothing for a nil
// command.
func (h commandLine) run(ctx context.Context, nodes dbserver.Nodes, node uint64) error {
	if h == nil {
		return nil
	}
	at := nodes[node-1]
	fill := strings.NewReplacer("{node}", fmt.Sprint(node), "{host}", at.Host, "{address}", sqladdress.NodeName(at.Host, at.Port))
	words := slices.Clone(h)
	for i := range words {
		words[i] = fill.Replace(words[i])
	}
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.WaitDelay = time.Second // a program that it has left behind may keep its output open
	if out, err := cmd.CombinedOutput(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		// The error ends up in reports, and an argument can be a password.
		return fmt.Errorf("%s: %w\n%s", words[0], err, publish.Message(strings.TrimSpace(string(out)), h[1:]...))
	}
	return nil
}
