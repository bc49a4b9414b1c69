package serve

// A node that cannot open its next log file stops. So clients only get the file descriptors that the node does not need.
const (
	// reservedFiles are for the storage engine, the log, temporary files, other nodes and HTTP. Under a low limit they are half of it.
	reservedFiles = 2_000
	// pendingConnections are those that pgwire keeps open beyond its limit: of clients that are logging in or were just refused.
	pendingConnections = 200
	// maxExtraFiles bounds what the storage engine gets of the descriptors that clients leave. A load writes a file for each MiB, and a
	// read that must first open its file costs several times as much.
	maxExtraFiles = 9_000
)

// divideFiles returns how many of a process's file descriptors the storage engine gets, and how many of the wanted clients fit.
func divideFiles(limit uint64, wanted int) (storage, clients int) {
	reserved := min(reservedFiles, limit/2)
	free := limit - reserved
	admitted := min(uint64(wanted), max(free/2, free-min(free, pendingConnections)))
	spare := free - min(free, admitted+pendingConnections)
	return int(reserved/2 + min(spare/2, maxExtraFiles)), int(admitted)
}
