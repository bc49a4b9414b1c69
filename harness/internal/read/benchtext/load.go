package benchtext

const (
	// LoadPackage is the package of the results of phantom load. Baselines expect the form of an import path.
	LoadPackage = "github.com/phantomdb/phantomdb/load"
	// BatchSuffix follows the name of a load's result in the lines of its consecutive parts. They have a name of their own, so that the
	// result of the whole run stays one sample.
	BatchSuffix = "/sample=batch"
)

// NotDurableUnit marks a result of processes whose syncs cost nothing.
const NotDurableUnit = "not-durable"
