package loadresult

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
)

// An Event is a step of a running load, for outputs that follow it.
type Event interface{ isEvent() }

type (
	// WarmUpBegan precedes the slices of a warm-up.
	WarmUpBegan struct{}
	// PhaseBegan says that a measurement, or a phase of one, began some time ago.
	PhaseBegan struct {
		Phase schedule.Phase
		Ago   time.Duration
	}
	// SliceEnded has the last second of a phase. That of a warm-up is called warmPhase.
	SliceEnded struct {
		Phase string
		Slice loadtest.Slice
	}
	// MeasurementEnded says that the result has a new row.
	MeasurementEnded struct{ Result *Result }
	// TransactionFailed has the error of a transaction. It comes from the client's goroutine.
	TransactionFailed struct{ Err error }
	// TransactionsFailed has the errors of a generator in the last second.
	TransactionsFailed struct{ Errors errorkinds.Counts }
	// CheckEvaluated has the new state of a check.
	CheckEvaluated struct{ Check datacheck.Check }
	// FaultChanged names the fault that has begun, and is empty when that is healed.
	FaultChanged struct{ Fault string }
)

func (WarmUpBegan) isEvent()        {}
func (PhaseBegan) isEvent()         {}
func (SliceEnded) isEvent()         {}
func (MeasurementEnded) isEvent()   {}
func (TransactionFailed) isEvent()  {}
func (TransactionsFailed) isEvent() {}
func (CheckEvaluated) isEvent()     {}
func (FaultChanged) isEvent()       {}
