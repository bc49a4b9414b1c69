//go:build race || seeded || shortcuts

package shortcuts

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
)

// An ID is the name of a shortcut in Table.
type ID string

// All iterates over the shortcuts.
func All(yield func(ID) bool) {
	for i := range Table {
		if !yield(Table[i].ID) {
			return
		}
	}
}

// A Setting controls a shortcut. The zero value is that of an ordinary build.
type Setting struct {
	Off bool
	// Skip reports whether to go without the shortcut this time. It may be nil.
	Skip func() bool
	// Limit replaces each larger limit. It is 0 for none, or at least 2.
	Limit int
}

// rowBytes converts Setting.Limit to a size.
const rowBytes = 64

type state struct {
	setting         atomic.Pointer[Setting]
	taken, declined atomic.Int64
}

var states = map[ID]*state{} // only init changes the map

func init() {
	for id := range All {
		states[id] = new(state)
		id.Set(Setting{})
	}
	for _, name := range strings.Fields(os.Getenv("PHANTOM_SHORTCUTS_OFF")) {
		ID(name).Set(Setting{Off: true})
	}
}

func (id ID) state() *state {
	s := states[id]
	if s == nil {
		panic(fmt.Sprintf("unknown shortcut %q, expected one of %v", id, slices.Collect(All)))
	}
	return s
}

// Set changes the setting of the shortcut.
func (id ID) Set(s Setting) { id.state().setting.Store(&s) }

// On reports whether the shortcut may be taken now.
func (id ID) On() bool {
	s := id.state().setting.Load()
	return !s.Off && (s.Skip == nil || !s.Skip())
}

// Count records whether the shortcut was taken or declined, and returns taken.
func (id ID) Count(taken bool) bool {
	counter := &id.state().declined
	if taken {
		counter = &id.state().taken
	}
	hideFromDetector() // to the race detector a shared counter orders the goroutines, which would hide their races
	counter.Add(1)
	showToDetector()
	return taken
}

// Counts returns how often the process has taken and declined the shortcut.
func (id ID) Counts() (taken, declined int64) {
	return id.state().taken.Load(), id.state().declined.Load()
}

// Take is On and Count for a shortcut that is taken whenever it applies.
func (id ID) Take(applies bool) bool { return id.Count(applies && id.On()) }

// Limit returns the present value of a limit or a threshold, which is at most the usual one.
func (id ID) Limit(usual int) int { return id.limitIn(1, usual) }

// LimitBytes is Limit for a size.
func (id ID) LimitBytes(usual int) int { return id.limitIn(rowBytes, usual) }

func (id ID) limitIn(unit, usual int) int {
	if n := id.state().setting.Load().Limit; n > 0 {
		return min(usual, n*unit)
	}
	return usual
}

// IsEager reports whether the shortcut has small limits, and should not wait for evidence that it pays.
func (id ID) IsEager() bool { return id.state().setting.Load().Limit > 0 }
