package validate

import (
	"io"
	"strings"
)

// A resultsText collects the benchmark text of a validation.
type resultsText struct {
	file   io.Writer
	suites strings.Builder // the text that the file has
	// processes goes to the end of the file, whenever it was measured: its samples inherit the lines of the suites that name the machine.
	processes string
}

func (t *resultsText) addToSuites(text string) error {
	t.suites.WriteString(text)
	_, err := io.WriteString(t.file, text)
	return err
}

func (t *resultsText) String() string { return t.suites.String() + t.processes }
