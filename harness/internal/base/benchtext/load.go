package benchtext

const (
	// LoadPackage is the package of the results of phantom load. Baselines expect the form of an import path.
	LoadPackage = "github.com/phantomdb/phantomdb/load"
	// BatchSuffix follows the name of a load's result in the lines of its consecutive parts. They have a name of their own, so that the
	// result of the whole run stays one sample.
	BatchSuffix = "/sample=batch"
)

// ProcessPackage is the package of the results that phantom validate measures on processes.
const ProcessPackage = "github.com/phantomdb/phantomdb/harness/cmd/phantom"

// IsOfValidate reports whether validate itself has measured a benchmark, so that go test cannot. The package also has BenchmarkProcesses.
func IsOfValidate(pkg, function string) bool { return pkg == ProcessPackage && function != "Processes" }

// NotDurableUnit marks a result of processes whose syncs cost nothing.
const NotDurableUnit = "not-durable"
