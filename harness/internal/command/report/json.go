package report

import (
	"encoding/json"
	"fmt"
	"io"
)

// WriteJSON writes the whole model.
func (m *Model) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "\t")
	if err := e.Encode(m); err != nil {
		return fmt.Errorf("report: json: %w", err)
	}
	return nil
}
