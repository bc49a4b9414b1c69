package loadoutput

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
)

// watchedHosts are the machines of a load on the live page.
type watchedHosts struct {
	labels           []string
	previous, latest agent.Reading
}

// drawsEach reports whether a chart has a line for each host. Otherwise it has the highest value of any.
func (h *watchedHosts) drawsEach() bool { return len(h.labels) <= livepage.MaxKinds }

func (h *watchedHosts) charts() (all []livepage.Chart) {
	lines := h.labels
	if !h.drawsEach() {
		lines = []string{"the highest host"}
	}
	for _, r := range agent.Resources {
		if len(lines) > 0 {
			all = append(all, livepage.Chart{Title: r.Title, Unit: r.Unit, Lines: lines})
		}
	}
	return all
}

func (h *watchedHosts) add(r agent.Reading) { h.previous, h.latest = h.latest, r }

// values returns the current values of the lines of charts.
func (h *watchedHosts) values() (all artifact.Floats) {
	for _, r := range agent.Resources {
		highest := math.NaN()
		for host := range h.labels {
			v := latencyseries.Round(r.Between(h.previous, h.latest, host))
			if h.drawsEach() {
				all = append(all, v)
			} else if v > highest || math.IsNaN(highest) {
				highest = v
			}
		}
		if !h.drawsEach() {
			all = append(all, highest)
		}
	}
	return all
}
