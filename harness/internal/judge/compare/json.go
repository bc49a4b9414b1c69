package compare

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
)

// WriteJSON writes the comparison as one indented JSON object.
func (c *Comparison) WriteJSON(w io.Writer) error {
	// An encoder buffers its whole value, so the rows are encoded one by one into the place of an empty list.
	const emptyRows = "\n  \"rows\": []"
	rest := *c
	rest.Rows = []*Row{}
	text, err := indentedJSON(&rest, "")
	if err != nil {
		return err
	}
	end := bytes.Index(text, []byte(emptyRows)) + len(emptyRows) - 1
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "%s", text[:end])
	for i, r := range c.Rows {
		row, err := indentedJSON(r, "    ")
		if err != nil {
			return err
		}
		after := ","
		if i == len(c.Rows)-1 {
			after = "\n  "
		}
		fmt.Fprintf(out, "\n    %s%s", bytes.TrimSpace(row), after)
	}
	fmt.Fprintf(out, "%s", text[end:])
	if err := out.Flush(); err != nil {
		return fmt.Errorf("compare: json: %w", err)
	}
	return nil
}

// indentedJSON encodes a value with a prefix before each line but the first.
func indentedJSON(v any, prefix string) ([]byte, error) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent(prefix, "  ")
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("compare: json: %w", err)
	}
	return text.Bytes(), nil
}
