package forecast

import (
	"fmt"
	"os"

	"github.com/phantomdb/phantomdb/harness/internal/read/table"
)

type (
	// A Point is a value at a time.
	Point = table.Point
	// A Series is a metric, ordered by time.
	Series = table.Series
)

// maxFileBytes bounds a history: some years of values by the minute.
const maxFileBytes = 256 << 20

// Read reads the series of a file in any format of package table.
func Read(path string) ([]Series, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > maxFileBytes {
		return nil, fmt.Errorf("%s: %d bytes: expected at most %d; export it with a longer step", path, info.Size(), maxFileBytes)
	}
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	all, err := table.ReadSeries(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}
