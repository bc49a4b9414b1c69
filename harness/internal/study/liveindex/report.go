package liveindex

import (
	"context"
)

// A Report has the indexes that are on the server, and all that has happened since the last report.
type Report struct {
	Indexes []Index `json:"indexes"`
	// Count and Bytes are what the limits apply to. Others are the indexes among them that were built from another directory.
	Count  int      `json:"count"`
	Bytes  int64    `json:"bytes"`
	Others []string `json:"of_other_directories,omitempty"`
	Limits
	// IsIncomplete says that a candidate got no verdict, for lack of traffic or privileges, or because its build failed.
	IsIncomplete bool `json:"incomplete"`
}

// Report returns the present state, and begins the next report.
func (m *Manager) Report(ctx context.Context) (*Report, error) {
	all, err := m.session.readCatalog(ctx)
	if err != nil {
		return nil, err
	}
	r := &Report{Indexes: []Index{}, Limits: m.Limits, IsIncomplete: m.isIncomplete}
	r.Count, r.Bytes = m.usage(all, nil)
	for _, x := range all.ofOtherRecords(m.record) {
		r.Others = append(r.Others, x.schema+"."+x.name)
	}
	for _, e := range m.record.Entries {
		ours, _ := all.owned(e)
		if len(ours) > 0 {
			e.Bytes = ours.bytes()
		}
		if len(ours) > 0 || m.changed[e] {
			r.Indexes = append(r.Indexes, e.Index)
		}
	}
	r.Indexes = append(r.Indexes, m.notBuilt...)
	clear(m.changed)
	m.notBuilt, m.isIncomplete = nil, false
	return r, nil
}
