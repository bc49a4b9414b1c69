package liveindex

import (
	"fmt"
	"slices"
	"time"
)

// Hold returns why an index must not be built now, or "".
func (m *Manager) Hold(title string) string {
	for _, e := range slices.Backward(m.record.Entries) {
		if e.Title == title && time.Now().Before(e.RetryAt) && (e.HeldUnder == "" || e.HeldUnder == m.conditions()) {
			return fmt.Sprintf("it was built before, and is not tried again until %s: %s", e.RetryAt.Local().Format("2006-01-02 15:04"), e.Reason)
		}
	}
	return ""
}

// A hold says for how long an index that is gone is not built again.
type hold int

const (
	noHold hold = iota
	// shortHold is for an index without a verdict. Another --watch or other limits end it.
	shortHold
	// longHold is for an index that has not helped, or that the user has dropped.
	longHold
)

// maxDoublings bounds the growth of a hold.
const maxDoublings = 6

// conditions describes the options that a shortHold depends on.
func (m *Manager) conditions() string { return fmt.Sprint(m.Watch, m.Limits) }

// setHold skips at least one round, and twice as many for each earlier hold of the same index.
func (m *Manager) setHold(e *entry, h hold) {
	e.RetryAt, e.HeldUnder = time.Time{}, ""
	repetitions := 0
	for _, earlier := range m.record.Entries {
		if earlier.Title == e.Title && !earlier.RetryAt.IsZero() {
			repetitions++
		}
	}
	length := 7 * 24 * time.Hour
	switch h {
	case noHold:
		return
	case shortHold:
		length = time.Hour
		e.HeldUnder = m.conditions()
	case longHold:
	}
	e.RetryAt = time.Now().Add(max(length, 2*m.Every) << min(repetitions, maxDoublings))
}
