package migration

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// Transactions is what the user has said about the files of no known tool.
type Transactions int

// The choices.
const (
	Unstated Transactions = iota
	PerStatement
	PerFile
	// perFileIfPossible is the second guess for Unstated. It leaves out the files that no tool could run so.
	perFileIfPossible
)

// Files are a migration in files of SQL.
type Files struct {
	Steps
	// OtherWay has the steps with each numbered file of no known tool as one transaction, as most tools run it. It is nil if the user
	// has chosen, or if these are the same steps.
	OtherWay Steps
	// HasFlywayLock says that Flyway runs some files without FlywayLockSetting, as far as its project shows. Hanging are the steps that
	// then wait for ever.
	HasFlywayLock bool
	Hanging       Steps

	conventions []convention
}

// A convention is how a tool has run some files.
type convention struct {
	tool   *tool
	scope  scope
	places []string
}

// filesOf returns the migration of some files.
func filesOf(files []*file, choice Transactions) (*Files, error) {
	m, other := &Files{}, &Files{}
	if err := m.addFiles(slices.Clone(files), choice); err != nil || choice != Unstated {
		return m, err
	}
	err := other.addFiles(files, perFileIfPossible)
	if !slices.Equal(other.Steps, m.Steps) {
		m.OtherWay = other.Steps
	}
	return m, err
}

func (m *Files) noteConvention(t *tool, s scope, place string) {
	i := slices.IndexFunc(m.conventions, func(c convention) bool { return c.tool == t && c.scope == s })
	if i < 0 {
		i = len(m.conventions)
		m.conventions = append(m.conventions, convention{tool: t, scope: s})
	}
	if c := &m.conventions[i]; !slices.Contains(c.places, place) {
		c.places = append(c.places, place)
	}
}

var transactionsOfScope = map[scope]string{
	perStatement: "a transaction for each statement",
	perQuery:     "one query, and so one transaction, for each migration",
	perSection:   "a transaction for each migration",
	perRun:       "one transaction for all files",
}

// Conventions returns a sentence for each tool and its transactions.
func (m *Files) Conventions() (sentences []string) {
	const shown = 3
	for _, c := range m.conventions {
		name := c.tool.name
		if c.tool.scope == perStatement && c.scope == perSection {
			name += " and --single-transaction"
		}
		if c.tool == psql {
			name += ", since no other tool was recognized"
		}
		sentences = append(sentences, fmt.Sprintf("%s ran as with %s: %s.", textfmt.ListFirst(c.places, shown), name, transactionsOfScope[c.scope]))
	}
	return sentences
}
