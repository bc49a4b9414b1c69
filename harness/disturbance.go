package harness

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// Limits of the detection of disturbances.
const (
	disturbancePoll = 100 * time.Millisecond
	// minClockStep is far above the error of reading two clocks, and below the steps at which systems with leases stop serving.
	minClockStep = 10 * time.Millisecond
	// clockStepCost is the time that a system is assumed to lose to a step.
	clockStepCost = 250 * time.Millisecond
	// minSuspension is how much longer than disturbancePoll the process must have had next to no CPU time.
	minSuspension = 250 * time.Millisecond
	// maxLostShare is the share of a sample that disturbances may take if no operation fails.
	maxLostShare = 0.05
	// aftermath is how long after a disturbance a system may still refuse all operations.
	aftermath = 10 * time.Second
)

// disturbances is the detector of the process. It records nothing unless Main runs benchmarks.
var disturbances disturbanceDetector

// A disturbance is an event of the machine that says nothing about the measured system.
type disturbance struct {
	at   time.Time // when it was noticed
	lost time.Duration
	what string
}

// A machineReading has the clocks of the process at one moment.
type machineReading struct {
	at   time.Time
	skew time.Duration // wall clock minus monotonic clock; only its changes are meaningful
	cpu  time.Duration
}

// A disturbanceDetector notices steps of the wall clock, and times in which the process did not run: a paused virtual machine, a
// suspended laptop, a stopped job.
type disturbanceDetector struct {
	mu     sync.Mutex
	last   machineReading // guarded by mu; zero while it does not watch
	origin time.Time      // guarded by mu
	events []disturbance  // guarded by mu
}

// watch polls the clocks until stop is called.
func (d *disturbanceDetector) watch() (stop func()) {
	d.mu.Lock()
	d.origin = time.Now()
	d.last = d.read()
	d.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() {
		tick := time.NewTicker(disturbancePoll)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				d.poll()
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		work.Wait()
		d.mu.Lock()
		defer d.mu.Unlock()
		d.last = machineReading{}
	}
}

// read reads the clocks. The caller holds mu.
func (d *disturbanceDetector) read() machineReading {
	user, system, _ := measure.CPU()
	for {
		before, now := time.Now(), time.Now()
		// time.Now reads two clocks. A pause between them would look like a step.
		if now.Sub(before) < minClockStep/10 {
			return machineReading{now, now.Round(0).Sub(d.origin.Round(0)) - now.Sub(d.origin), user + system}
		}
	}
}

// poll records what has happened since the last reading.
func (d *disturbanceDetector) poll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	// A caller in virtual time is years before the origin.
	if !d.last.at.IsZero() && !time.Now().Before(d.origin) {
		d.compare(d.read())
	}
}

// compare records the disturbances between the last reading and now. The caller holds mu.
func (d *disturbanceDetector) compare(now machineReading) {
	last := d.last
	d.last = now
	if step := now.skew - last.skew; step.Abs() >= minClockStep {
		d.events = append(d.events, disturbance{now.at, clockStepCost, fmt.Sprintf("the wall clock was set by %v", step.Round(time.Millisecond))})
	}
	// A poll that is late because the process itself is busy is no disturbance.
	if idle := now.at.Sub(last.at) - disturbancePoll - (now.cpu - last.cpu); idle >= minSuspension {
		d.events = append(d.events, disturbance{now.at, idle, fmt.Sprintf("the process did not run for %v", idle.Round(time.Millisecond))})
	}
}

// spoiling returns why a sample that began at a time says nothing about its system, or "". That is so if disturbances have taken a
// large share of it, or if operations have failed during or soon after one.
func (d *disturbanceDetector) spoiling(began time.Time, failed bool) string {
	d.poll()
	d.mu.Lock()
	defer d.mu.Unlock()
	var lost time.Duration
	for _, e := range d.events {
		if e.at.After(time.Now()) {
			continue // the sample runs in virtual time
		}
		if e.at.After(began) {
			lost += e.lost
		}
		if failed && e.at.After(began.Add(-aftermath)) || float64(lost) > maxLostShare*float64(time.Since(began)) {
			return disturbedPrefix + e.what
		}
	}
	return ""
}

// awaitCalm waits until earlier disturbances can no longer explain a failure. New ones do not prolong that.
func (d *disturbanceDetector) awaitCalm() {
	for until := time.Now().Add(aftermath); time.Now().Before(until) && d.spoiling(time.Now(), true) != ""; {
		time.Sleep(disturbancePoll)
		reportProgress()
	}
}

// disturbedPrefix begins the reason of a sample that a disturbance has spoiled.
const disturbedPrefix = "disturbed: "
