package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// Format is the version of the files that this package writes. It also reads all earlier ones.
const Format = 1

// Errors for errors.Is.
var (
	// ErrDamaged reports a file that has changed since it was written.
	ErrDamaged = archive.ErrDamaged
	// ErrUnfinished reports a folder or an archive without a complete backup.
	ErrUnfinished = errors.New("no complete backup found")
)

// A Manifest describes a backup.
type Manifest struct {
	Format int `json:"format"`
	// Name is the time of the backup, such as 20260131T120000.000Z.
	Name string `json:"name"`
	// Cluster is the cluster's ID, and ClusterFormat its storage format.
	Cluster       uint64 `json:"cluster"`
	ClusterFormat uint64 `json:"clusterFormat"`
	// Database is the only database in the backup, empty for the whole cluster.
	Database string `json:"database,omitempty"`
	// At is the timestamp that was read, and Time the same as a date.
	At   uint64    `json:"at"`
	Time time.Time `json:"time"`
	// Rows counts rows and index entries, and Bytes their keys and values. Stored is how many bytes the
	// backup has added to the folder.
	Rows   int64 `json:"rows"`
	Bytes  int64 `json:"bytes"`
	Stored int64 `json:"stored"`

	Shards  []archive.Span `json:"shards"`
	Catalog archive.Span   `json:"catalog"`
	Ranges  []Range        `json:"ranges"`
}

// A Range is a key range of a backup. Digest names the block with its rows, and is empty if there are none.
type Range struct {
	archive.Span
	Digest []byte `json:"digest,omitempty"`
	Rows   int64  `json:"rows,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"`
}

// manifestSuffix is the file name extension of manifests, and manifestHead how they begin.
const manifestSuffix, manifestHead = ".backup", `{"format":`

// encode returns the file: one line with the manifest, and one with its checksum.
func (m *Manifest) encode() ([]byte, error) {
	b, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(b)
	return fmt.Appendf(b, "\nsha256 %x\n", sum), nil
}

// parseManifest parses a manifest, and checks its checksum, format and ranges. name is for errors.
func parseManifest(name string, b []byte) (*Manifest, error) {
	text, rest, _ := bytes.Cut(b, []byte("\n"))
	sum := sha256.Sum256(text)
	if want := "sha256 " + hex.EncodeToString(sum[:]) + "\n"; string(rest) != want {
		return nil, fmt.Errorf("backup: manifest %s: %w: its checksum is wrong or missing", name, ErrDamaged)
	}
	m := new(Manifest)
	var version struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return nil, fmt.Errorf("backup: manifest %s: %w", name, err)
	}
	if version.Format < 1 || version.Format > Format {
		return nil, fmt.Errorf("backup: manifest %s has format %d, expected 1 to %d: use the later version of phantom that wrote it", name, version.Format, Format)
	}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("backup: manifest %s: %w", name, err)
	}
	return m, m.check()
}

// check returns an error if ranges overlap or are not sorted.
func (m *Manifest) check() error {
	for i := range m.Ranges {
		r := &m.Ranges[i]
		if len(r.End) > 0 && bytes.Compare(r.Start, r.End) >= 0 || i > 0 && (len(m.Ranges[i-1].End) == 0 || bytes.Compare(m.Ranges[i-1].End, r.Start) > 0) {
			return fmt.Errorf("backup: manifest %s: range %d at %x does not follow the one before it", m.Name, i, r.Start)
		}
	}
	return nil
}

// overlaps reports whether two spans have keys in common.
func overlaps(a, b archive.Span) bool {
	return (len(b.End) == 0 || bytes.Compare(a.Start, b.End) < 0) && (len(a.End) == 0 || bytes.Compare(b.Start, a.End) < 0)
}

// within reports whether span a is a part of b.
func within(a, b archive.Span) bool {
	return bytes.Compare(a.Start, b.Start) >= 0 && (len(b.End) == 0 || len(a.End) > 0 && bytes.Compare(a.End, b.End) <= 0)
}

// intersection returns the intersection of two overlapping spans.
func intersection(a, b archive.Span) archive.Span {
	if bytes.Compare(a.Start, b.Start) < 0 {
		a.Start = b.Start
	}
	if len(a.End) == 0 || len(b.End) > 0 && bytes.Compare(a.End, b.End) > 0 {
		a.End = b.End
	}
	return a
}
