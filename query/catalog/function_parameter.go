package catalog

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// An Argument is a parameter of a function. The name can be empty.
type Argument struct {
	Name string     `json:",omitempty"`
	Type value.Type // zero for a polymorphic type
	SQL  string     // the type as SQL, without modifiers
	// Default is the expression of DEFAULT as SQL, empty if there is none.
	Default string `json:",omitempty"`
}

// IsPolymorphic reports whether the type is one such as anyelement, which each call determines.
func (a Argument) IsPolymorphic() bool { return a.Type.Kind == value.Null }

// A ParameterMode says in which direction a parameter passes a value.
type ParameterMode byte

// The modes, as pg_proc.proargmodes has them.
const (
	In          ParameterMode = 'i'
	Out         ParameterMode = 'o'
	InOut       ParameterMode = 'b'
	Variadic    ParameterMode = 'v'
	TableColumn ParameterMode = 't' // of RETURNS TABLE
)

// IsInput reports whether the parameter is one of Function.Args.
func (m ParameterMode) IsInput() bool { return m == In || m == InOut || m == Variadic }

// IsOutput reports whether the parameter is one of Function.Outputs.
func (m ParameterMode) IsOutput() bool { return m == Out || m == InOut || m == TableColumn }

// A Parameter is a parameter with its mode.
type Parameter struct {
	Argument
	Mode ParameterMode
}

// Parameters returns all parameters, in the order of their declaration.
func (f *Function) Parameters() []Parameter {
	list := make([]Parameter, max(len(f.Modes), len(f.Args)))
	inputs, outputs := f.Args, f.Outputs
	for i := range list {
		p := &list[i]
		if p.Mode = In; f.Modes != "" {
			p.Mode = ParameterMode(f.Modes[i])
		}
		if p.Mode.IsOutput() {
			p.Argument, outputs = outputs[0], outputs[1:]
		}
		if p.Mode.IsInput() {
			p.Argument, inputs = inputs[0], inputs[1:]
		}
	}
	return list
}

// IsVariadic reports whether the last of Args is VARIADIC.
func (f *Function) IsVariadic() bool { return strings.IndexByte(f.Modes, byte(Variadic)) >= 0 }

// Defaults returns how many of Args have a default. They are the last ones.
func (f *Function) Defaults() (n int) {
	for _, a := range f.Args {
		if a.Default != "" {
			n++
		}
	}
	return n
}
