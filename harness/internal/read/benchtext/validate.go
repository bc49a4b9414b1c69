package benchtext

// ProcessPackage is the package of the results that phantom validate measures on processes.
const ProcessPackage = "github.com/phantomdb/phantomdb/harness/cmd/phantom"

// IsOfValidate reports whether validate itself has measured a benchmark, so that go test cannot. The package also has BenchmarkProcesses.
func IsOfValidate(pkg, function string) bool { return pkg == ProcessPackage && function != "Processes" }

// The benchmarks of validate that --only selects.
const (
	// ProcessTransactions stands for all cases of the SQL load on one cluster: with the queries, the stages and the vertical scaling.
	ProcessTransactions = "ProcessTransactions"

	ProcessScaleOut = "ProcessScaleOut"
	ProcessOverload = "ProcessOverload"
	ProcessSize     = "ProcessSize"
	ProcessSoak     = "ProcessSoak"
	ProcessAge      = "ProcessAge"
	ProcessIdle     = "ProcessIdle"
)

// ProcessRandomKeys has the cases of the scaling that no baseline judges. They run with those of ProcessScaleOut.
const ProcessRandomKeys = "ProcessRandomKeys"

// The benchmarks of validate that only run with --hosts.
const (
	ProcessClusterOps = "ProcessClusterOps"
	ProcessCommands   = "ProcessCommands"
)

// RowGroups has the benchmark behind each word of validate's --only.
var RowGroups = map[string]string{
	"end-to-end": ProcessTransactions, "scaling": ProcessScaleOut,
	"overload": ProcessOverload, "size": ProcessSize, "leaks": ProcessSoak, "age": ProcessAge, "idle": ProcessIdle,
}
