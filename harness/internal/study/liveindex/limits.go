package liveindex

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// Limits bound the indexes of all runs on a database together.
type Limits struct {
	MaxIndexes int   `json:"max_indexes"`
	MaxBytes   int64 `json:"max_bytes"`
}

// usage returns the number and the size of our indexes, and of those of other directories. The partitions of an index count once. extra,
// unless it is nil, counts with its Bytes, whether it is built or not.
func (m *Manager) usage(all catalog, extra *entry) (count int, bytes int64) {
	others, forms := all.ofOtherRecords(m.record), map[string]bool{}
	bytes = others.bytes()
	add := func(e *entry, size int64) {
		for _, form := range e.Forms {
			forms[form] = true
		}
		bytes += size
	}
	for _, e := range m.record.Entries {
		if ours, _ := all.owned(e); len(ours) > 0 && e != extra {
			add(e, ours.bytes())
		}
	}
	if extra != nil {
		add(extra, extra.Bytes)
	}
	return len(others) + len(forms), bytes
}

// checkLimits returns which limit an entry exceeds together with the other indexes, or "".
func (m *Manager) checkLimits(all catalog, e *entry) string {
	switch count, bytes := m.usage(all, e); {
	case count > m.MaxIndexes:
		return fmt.Sprintf("with it tune has %s, and --max-indexes is %d", textfmt.Count(count, "index", "indexes"), m.MaxIndexes)
	case bytes > m.MaxBytes:
		return fmt.Sprintf("with it the indexes of tune take %s, and --max-space is %s", FormatBytes(bytes), FormatBytes(m.MaxBytes))
	}
	return ""
}

// FormatBytes formats a size in the units of --max-space.
func FormatBytes(n int64) string {
	if n >= 1<<30 {
		return textfmt.Digits(float64(n)/(1<<30), 3) + " GiB"
	}
	return textfmt.Digits(float64(n)/(1<<20), 3) + " MiB"
}
