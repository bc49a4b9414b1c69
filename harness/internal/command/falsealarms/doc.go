// Package falsealarms measures the false alarm rate and the power of regression detectors against a known truth: runs
// of one binary stand for two versions, one of which is slowed by a known factor.
//
// It has tests only. Three print the tables of docs/benchmarking/accuracy.md#false-alarms and check that page:
//
//	go test -run=FalseAlarms -v ./harness/internal/command/falsealarms
//
// The runs in testdata were measured once, round after round of all benchmarks, each in a fresh process. This adds rounds to the
// file, or creates it:
//
//	go test -run=Measure -v -timeout=1h ./harness/internal/command/falsealarms -measure=18m
//
// A second study compares two real versions whose measured code has only moved. This measures it again:
//
//	go test -run=MeasureMoved -timeout=1h ./harness/internal/command/falsealarms -moved=288
//
// A third one compares the gate's turns with benchstat:
//
//	go test -run=MeasureTurns -timeout=1h ./harness/internal/command/falsealarms -turns=120
package falsealarms
