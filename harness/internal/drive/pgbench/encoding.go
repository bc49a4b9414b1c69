package pgbench

import (
	"encoding/json"
	"math"
)

// A scriptText is a script as it passes to another process of the same binary.
type scriptText struct {
	Name, Text string
	Line       int
}

// MarshalJSON encodes a script of Parse or ParseAt as its text.
func (s *Script) MarshalJSON() ([]byte, error) { return json.Marshal(s.source) }

// UnmarshalJSON parses the text again.
func (s *Script) UnmarshalJSON(data []byte) error {
	var t scriptText
	if err := json.Unmarshal(data, &t); err != nil {
		return err
	}
	parsed, err := ParseAt(t.Name, t.Text, t.Line)
	if err == nil {
		*s = *parsed
	}
	return err
}

// Variables are the variables of a client, by their names. They survive JSON exactly.
type Variables map[string]sharedVariable

type sharedVariable struct {
	Text               []byte // a server may have sent invalid UTF-8
	Kind               kind
	Int                int64
	FloatBits          uint64
	HasText, HasValue  bool
	IsString, IsAbsent bool
}

// Variables returns a copy of the client's variables.
func (c *Client) Variables() Variables {
	all := Variables{}
	for name, v := range c.variables {
		all[name] = sharedVariable{[]byte(v.text), v.value.kind, v.value.int, math.Float64bits(v.value.float), v.hasText, v.hasValue, v.isString, v.isAbsent}
	}
	return all
}

// Share copies the variables that c does not have yet.
func (c *Client) Share(from Variables) {
	for name, v := range from {
		if c.variables[name] == nil {
			c.variables[name] = &variable{string(v.Text), value{v.Kind, v.Int, math.Float64frombits(v.FloatBits)}, v.HasText, v.HasValue, v.IsString, v.IsAbsent}
		}
	}
}
