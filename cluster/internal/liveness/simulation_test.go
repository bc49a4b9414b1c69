package liveness

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

// A simulation is a detector with the nodes that it watches. Each node that is not silent sends a
// heartbeat in every interval and carries out the probes it is asked for.
type simulation struct {
	t               testing.TB
	detector        *Detector
	now             time.Duration
	epochs          map[consensus.NodeID]uint64
	silent          map[consensus.NodeID]bool
	reachedByOthers map[consensus.NodeID]bool // silent to the observer, but probers reach them
	probersUnheard  bool                      // reports of probers do not reach the observer
	logProbes       bool                      // the log includes probe actions
	log             []string
}

func newSimulation(t testing.TB, nodes int, o Options) *simulation {
	w := &simulation{t: t, epochs: map[consensus.NodeID]uint64{}, silent: map[consensus.NodeID]bool{}, reachedByOthers: map[consensus.NodeID]bool{}}
	var err error
	w.detector, err = New(0, o)
	require.NoError(t, err)
	for id := consensus.NodeID(1); id <= consensus.NodeID(nodes); id++ {
		w.epochs[id] = 1
		w.detector.Watch(id, 1, Alive, 0)
	}
	return w
}

// run advances the time by d, one tick per interval.
func (w *simulation) run(d time.Duration) {
	for end := w.now + d; w.now < end; {
		w.step(50*time.Millisecond, 0)
	}
}

// step advances the time, delivers heartbeats that report lag, and ticks once.
func (w *simulation) step(after, lag time.Duration) {
	w.now += after
	for _, id := range w.ids() {
		if !w.silent[id] {
			w.detector.Heartbeat(id, w.epochs[id], lag, w.now)
		}
	}
	w.tick()
}

func (w *simulation) ids() []consensus.NodeID {
	var list []consensus.NodeID
	for id := range w.epochs {
		list = append(list, id)
	}
	slices.Sort(list)
	return list
}

func (w *simulation) tick() {
	for _, a := range w.detector.Tick(w.now) {
		if a.Kind != Probe || w.logProbes {
			w.log = append(w.log, fmt.Sprintf("%v %v", w.now, a))
		}
		if a.Kind != Probe {
			continue
		}
		require.NotContains(w.t, a.Via, a.Node)
		w.detector.ProbeResult(a.Node, 0, false, w.now)
		for _, via := range a.Via {
			if !w.silent[via] && !w.probersUnheard {
				w.detector.ProbeResult(a.Node, via, w.reachedByOthers[a.Node], w.now)
			}
		}
	}
	require.NoError(w.t, w.detector.checkInvariants())
}

func (w *simulation) takeLog() string {
	text := strings.Join(w.log, "\n")
	w.log = nil
	if text == "" {
		return "nothing"
	}
	return text
}

// The scripts in testdata show the actions of one observer.
//
//	watch nodes=5
//	pass time=1s             nodes that are not silent send a heartbeat every 50 ms
//	silent nodes=(2)         no heartbeats, and no prober reaches the node
//	reached nodes=(2)        no heartbeats, but probers reach the node
//	heard nodes=(2)          heartbeats arrive again
//	stall time=400ms         the observer is paused, and then receives heartbeats
//	halt time=400ms          the observer is paused, and ticks before heartbeats arrive
//	probes                   print probe actions from here on
//	lag node=2 time=300ms    one heartbeat that reports this lag, and then none
//	restart node=2 epoch=2   the node is watched under a higher epoch
//	deaf | hearing           reports of probers are lost | arrive
//	old node=2 epoch=1       a heartbeat of that epoch
//	show
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, path := range files {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			var w *simulation
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				if d.Cmd == "watch" {
					var nodes int
					d.ScanArgs(t, "nodes", &nodes)
					w = newSimulation(t, nodes, Options{})
					return "ok"
				}
				return w.runCommand(t, d)
			})
		})
	}
}

func (w *simulation) runCommand(t *testing.T, d *datadriven.TestData) string {
	var nodes []consensus.NodeID
	var text string
	var node, epoch uint64
	for _, a := range d.CmdArgs {
		if a.Key == "nodes" {
			for _, v := range a.Vals {
				var id uint64
				_, err := fmt.Sscan(v, &id)
				require.NoError(t, err)
				nodes = append(nodes, consensus.NodeID(id))
			}
		}
	}
	d.MaybeScanArgs(t, "time", &text)
	d.MaybeScanArgs(t, "node", &node)
	d.MaybeScanArgs(t, "epoch", &epoch)
	length, _ := time.ParseDuration(text)
	id := consensus.NodeID(node)
	switch d.Cmd {
	case "pass":
		w.run(length)
	case "stall":
		w.step(length, 0)
	case "halt":
		w.now += length
		w.tick()
	case "probes":
		w.logProbes = true
		return "ok"
	case "lag":
		w.detector.Heartbeat(id, w.epochs[id], length, w.now)
		w.silent[id] = true
	case "silent", "reached", "heard":
		for _, id := range nodes {
			w.silent[id], w.reachedByOthers[id] = d.Cmd != "heard", d.Cmd == "reached"
		}
		return "ok"
	case "deaf", "hearing":
		w.probersUnheard = d.Cmd == "deaf"
		return "ok"
	case "restart":
		w.epochs[id], w.silent[id] = epoch, false
		w.detector.Watch(id, epoch, Alive, w.now)
	case "inherit":
		w.detector.Forget(id)
		w.detector.Watch(id, w.epochs[id], Suspect, w.now)
	case "old":
		return fmt.Sprint(w.detector.Heartbeat(id, epoch, 0, w.now))
	case "show":
		for _, id := range w.ids() {
			c, phi := w.detector.Condition(id, w.now)
			w.log = append(w.log, fmt.Sprintf("%d %v phi=%.1f", id, c, min(phi, 99)))
		}
		w.log = append(w.log, fmt.Sprintf("multiplier %.1f", w.detector.Multiplier()))
	default:
		d.Fatalf(t, "unknown command")
	}
	return w.takeLog()
}

// Phi grows with the silence, is 8 where the tail of the normal distribution is 1e-8, and stays
// finite.
func TestPhi(t *testing.T) {
	var v samplingWindow
	last := 0.0
	for silence := time.Duration(0); silence < time.Hour; silence += 7*time.Millisecond + silence/10 {
		phi := v.phi(silence, 50*time.Millisecond, 10*time.Millisecond)
		require.GreaterOrEqual(t, phi, last)
		require.False(t, math.IsInf(phi, 0) || math.IsNaN(phi))
		last = phi
	}
	// P(Z > 5.612) = 1e-8.
	require.InDelta(t, 8, v.phi(50*time.Millisecond+56120*time.Microsecond, 50*time.Millisecond, 10*time.Millisecond), 0.01)
	require.InDelta(t, 0.301, v.phi(50*time.Millisecond, 50*time.Millisecond, 10*time.Millisecond), 0.001)
	near, beyond := v.phi(349999*time.Microsecond, 50*time.Millisecond, 10*time.Millisecond), v.phi(350*time.Millisecond, 50*time.Millisecond, 10*time.Millisecond)
	require.InDelta(t, near, beyond, 0.01, "at asymptoticFrom")
	for range 1000 { // older intervals leave the window
		v.add(time.Second, 8)
	}
	mean, deviation := v.meanAndDeviation(time.Millisecond, time.Millisecond)
	require.InDelta(t, 1, mean, 1e-9)
	require.InDelta(t, 0.001, deviation, 1e-6)
}

// Ten minutes on an overloaded machine: ticks of the observer are late, some by seconds, and so are
// heartbeats, which queue for a processor. No live node is declared dead. A node that then fails is
// still detected.
func TestNoFalseDeathOnOverloadedMachine(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	for round := range uint64(4) {
		rng := rand.New(rand.NewPCG(seed, round))
		w := newSimulation(t, 20, Options{Seed: seed})
		due := map[consensus.NodeID]time.Duration{}
		late := map[consensus.NodeID]time.Duration{}
		for w.now < 10*time.Minute {
			// The whole process pauses now and then, for heavy-tailed times, which delays all
			// nodes at once.
			stop := time.Duration(0)
			if rng.IntN(20) == 0 {
				stop = min(3*time.Second, time.Duration(float64(5*time.Millisecond)*math.Pow(rng.Float64(), -1)))
			}
			w.now += 50*time.Millisecond + stop
			for _, id := range w.ids() {
				if due[id] += stop; due[id] > w.now {
					continue // still queued for a processor
				}
				w.detector.Heartbeat(id, 1, late[id], w.now)
				late[id] = stop
				due[id] = w.now
				if rng.IntN(40) == 0 {
					wait := time.Duration(rng.Int64N(int64(150 * time.Millisecond)))
					due[id] += wait
					late[id] = wait
				}
			}
			w.tick()
		}
		for _, line := range w.log {
			require.NotContains(t, line, "dead", "%v", w.log)
		}
		w.log = nil
		w.silent[7] = true
		w.run(20 * time.Second)
		require.Contains(t, w.takeLog(), "dead 7 epoch=1")
	}
}

// The same calls return the same actions.
func TestDetectorIsDeterministic(t *testing.T) {
	play := func() string {
		w := newSimulation(t, 9, Options{Seed: 5})
		rng := rand.New(rand.NewPCG(1, 2))
		for range 400 {
			id := consensus.NodeID(1 + rng.IntN(9))
			w.silent[id], w.reachedByOthers[id] = rng.IntN(3) > 0, rng.IntN(3) == 0
			w.step(time.Duration(rng.Int64N(int64(120*time.Millisecond))), 0)
		}
		return w.takeLog()
	}
	require.Equal(t, play(), play())
}

func TestOptionsValidation(t *testing.T) {
	for text, o := range map[string]Options{
		"Interval is -1ns": {Interval: -1}, "Phi is -1": {Phi: -1}, "MaxMultiplier is 0.5": {MaxMultiplier: 0.5}, "Probes is -1": {Probes: -1},
	} {
		_, err := New(0, o)
		require.ErrorContains(t, err, text)
	}
}
