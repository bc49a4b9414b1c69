package loadoutput

import (
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// A progressLine is the output that redraws a line on the terminal while the load runs.
type progressLine struct {
	AtEnd
	console *cli.Console

	mu sync.Mutex
	// Guarded by mu.
	line          *cli.Progress // nil before the first event, so that it does not overwrite that of the tables
	phase, second string
	end           time.Time // of the phase
}

// Start keeps the console.
func (p *progressLine) Start(c *cli.Console, _ *loadresult.Result) error {
	p.console = c
	return nil
}

// Observe shows the current phase and its last second.
func (p *progressLine) Observe(e loadresult.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := e.(type) {
	case loadresult.WarmUpBegan:
		p.phase, p.second, p.end = "warm-up", "", time.Time{}
	case loadresult.PhaseBegan:
		p.phase, p.second, p.end = e.Phase.String(), "", time.Now().Add(e.Phase.Length-e.Ago)
	case loadresult.SliceEnded:
		s, all := e.Slice, e.Slice.All()
		p.second = fmt.Sprintf(", %.0f/s", float64(all.Count())/max((s.End-s.Begin).Seconds(), 1e-9))
		if all.Failed > 0 {
			p.second += fmt.Sprintf(", %d failed", all.Failed)
		}
		if s.Waiting > 0 {
			p.second += fmt.Sprintf(", %d wait", s.Waiting)
		}
	default:
		return
	}
	if p.line == nil {
		p.line = cli.StartProgress(p.console, "load")
	}
	text := p.phase + p.second
	if !p.end.IsZero() {
		text += fmt.Sprintf(", %v left", max(time.Until(p.end), 0).Round(time.Second))
	}
	p.line.SetText(text)
}

// Finish removes the line.
func (p *progressLine) Finish(*cli.Console, *loadresult.Result) error {
	p.Close()
	return nil
}

// Close removes the line.
func (p *progressLine) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.line != nil {
		p.line.Close()
		p.line = nil
	}
}
