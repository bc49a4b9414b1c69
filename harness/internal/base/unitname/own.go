package unitname

// The units that the gate adds to those of a benchmark.
const (
	ProcessCPU = "process-cpu-ns/op" // CPU time of all threads while the timer runs
	TurnCPU    = "turn-cpu-ns/op"    // CPU time of two binaries that take turns
)
