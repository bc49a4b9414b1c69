package harness

// startCallgrind makes callgrind begin to count, if it runs this process with --instr-atstart=no. The set-up before it then takes
// a quarter of the time. Otherwise it does nothing.
func startCallgrind()
