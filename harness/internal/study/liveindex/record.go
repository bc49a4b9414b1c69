package liveindex

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// RecordFile is the name of the record in its directory.
const RecordFile = "applied.json"

// A State says what has become of an index.
type State string

// The states. The package's comment has their order.
const (
	building State = "building"
	watching State = "watching"
	Kept     State = "kept"
	removing State = "removing"
	Removed  State = "removed"
	// Left says that the user has dropped or changed the index.
	Left State = "left"
	// NotBuilt is only in reports.
	NotBuilt State = "not built"
)

// An Index is a confirmed change with its fate. On the server it is one index for each partition, and for each side of an OR.
type Index struct {
	Title    string    `json:"title"`
	Names    []string  `json:"names,omitempty"`
	State    State     `json:"state"`
	Reason   string    `json:"reason,omitempty"`
	Bytes    int64     `json:"bytes"`
	Evidence *Evidence `json:"evidence,omitempty"`
	Steps    []Step    `json:"steps,omitempty"`
	// RetryAt is the earliest time at which an index that is gone is built again.
	RetryAt time.Time `json:"retry_at,omitzero"`
}

// A Step is a change of state, or a statement that is about to be sent.
type Step struct {
	Time  time.Time `json:"time"`
	State State     `json:"state"`
	Text  string    `json:"text"`
}

// An entry is an Index with all that a later process needs to go on.
type entry struct {
	Index
	// Table is the SQL of the table's name, and Columns the SQL of the keys and predicates.
	Table   string `json:"table"`
	Columns string `json:"columns"`
	// Forms has the text after ON for each index of that table. Limits count them.
	Forms []string `json:"forms"`
	// SearchPath resolves the names in Parts. NeedsAnalyze says that a key is an expression, which has no statistics yet.
	SearchPath   string  `json:"search_path"`
	NeedsAnalyze bool    `json:"needs_analyze,omitempty"`
	Parts        []*part `json:"parts"`
	// Before is the window before the build. It is nil after the verdict.
	Before *window `json:"before,omitempty"`
	// HeldUnder describes the options under which RetryAt applies. It is empty for all.
	HeldUnder string `json:"held_under,omitempty"`
	// Uses is a counter that changes when the index may have been used, and UsedAt is when a change was last seen.
	Uses   float64   `json:"uses"`
	UsedAt time.Time `json:"used_at,omitzero"`
}

// A part is one index on the server.
type part struct {
	// Schema and Table are SQL. Name needs no quotes, and ends in a random number.
	Schema string `json:"schema"`
	Table  string `json:"table"`
	Name   string `json:"name"`
	// On is the text of CREATE INDEX after ON.
	On string `json:"on"`
	// Definition is that of the server. It is empty until the index is valid and has its comment.
	Definition string `json:"definition,omitempty"`
}

func (p *part) qualifiedName() string { return p.Schema + "." + p.Name }

// A record has every index that was built from one directory, the oldest first.
type record struct {
	Schema int `json:"schema"`
	// Database identifies the database under any address.
	Database string   `json:"database"`
	Entries  []*entry `json:"indexes"`

	path string
}

const recordSchema = 1

// readRecord reads the record of a database in a directory. A missing record is empty.
func readRecord(dir, database string) (*record, error) {
	r := &record{path: filepath.Join(dir, RecordFile)}
	text, err := os.ReadFile(r.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		r.Schema, r.Database = recordSchema, database
	case err != nil:
		return nil, err
	case json.Unmarshal(text, r) != nil || r.Schema != recordSchema:
		return nil, fmt.Errorf("%s is no record that this version can read: restore it, or choose another --dir", r.path)
	case r.Database != database:
		return nil, fmt.Errorf("%s is the record of %s, and this is %s: check the address, or choose another --dir", r.path, r.Database, database)
	}
	return r, nil
}

// save makes the record durable. Only the user may read it: a definition can have values of rows.
func (r *record) save() error {
	err := os.MkdirAll(filepath.Dir(r.path), 0o750)
	if err == nil {
		err = wholefile.WritePrivate(r.path, func(w io.Writer) error { return cli.WriteJSON(w, r) })
	}
	if err != nil {
		return fmt.Errorf("recording the next step: %w", err)
	}
	return nil
}
