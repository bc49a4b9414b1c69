package plpgsql

// A Variable is a parameter or a variable.
type Variable struct {
	Name  string
	Index int // in Function.Variables
	// Type is the declared type as SQL, empty if there is no declaration. It can end in %type or %rowtype.
	Type string
	// Like is the variable whose type it has by %TYPE, and LikeField the field of that. Type is then empty.
	Like      *Variable
	LikeField string
	Collation string // the name in its COLLATE clause, empty without one
	Default   *Expr
	Constant  bool
	NotNull   bool
	// Query is that of a bound cursor, and Parameters are the variables that OPEN sets for it.
	Query      *Expr
	Parameters []*Variable
}

// A Scope has the names that are visible at a place. It is a list from the latest declaration to the first one.
type Scope struct {
	outer    *Scope
	name     string
	variable *Variable // nil: a block or a loop begins here, and name is its label
	isLoop   bool
}

// Lookup resolves a qualified name. It returns the variable, nil if there is none, and the names after it, which are those of
// fields. A name can begin with the label of a block. hasFields reports whether a variable is a row: other variables do not hide
// a label or a table of their name.
func (s *Scope) Lookup(names []string, hasFields func(*Variable) bool) (v *Variable, fields []string) {
	var second *Variable // the variable of this block that names[1] means
	for ; s != nil; s = s.outer {
		switch {
		case s.variable == nil && second != nil && s.name == names[0]:
			return second, names[2:]
		case s.variable == nil:
			second = nil
		case s.name == names[0] && (len(names) == 1 || hasFields(s.variable)):
			return s.variable, names[1:]
		case len(names) > 1 && s.name == names[1] && (len(names) == 2 || hasFields(s.variable)):
			second = s.variable
		}
	}
	return nil, nil
}

// Variable returns the variable with an unqualified name, nil if there is none.
func (s *Scope) Variable(name string) *Variable {
	v, _ := s.Lookup([]string{name}, nil)
	return v
}

// blockDeclares reports whether the innermost block has declared a name.
func (s *Scope) blockDeclares(name string) bool {
	for ; s != nil && s.variable != nil; s = s.outer {
		if s.name == name {
			return true
		}
	}
	return false
}

// labeled returns the start of the block or loop with a label, or of the innermost loop if label is empty. It returns nil if
// there is none.
func (s *Scope) labeled(label string) *Scope {
	for ; s != nil; s = s.outer {
		if s.variable == nil && (label == "" && s.isLoop || label != "" && s.name == label) {
			break
		}
	}
	return s
}
