package kv

// Commands replace the package's own commands, for replicated state of another kind that is stored
// in the pairs of a Machine. The machine holds its lock during the calls: they must be fast, and
// use the given Pairs instead of the machine. They must be deterministic.
type Commands interface {
	// Load is called with the pairs of a machine that has been opened, and with those of a snapshot
	// before it replaces the present ones. An error aborts either.
	Load(p Pairs) error
	// Run runs a command and returns its result. The command is valid during the call only.
	Run(p Pairs, command []byte) (result []byte)
	// Applied receives the index of the state after Load and the commands that ran since.
	Applied(index uint64)
}

// Pairs are the key-value pairs of a machine, for its Commands. Returned keys and values are shared
// and must not be changed. Those passed in are copied.
type Pairs struct{ s *state }

// Get returns the value of key.
func (p Pairs) Get(key []byte) (value []byte, ok bool) { return p.s.data.Get(unsafeString(key)) }

// Put sets the value of key. Both must be within MaxKeyBytes and MaxValueBytes.
func (p Pairs) Put(key, value []byte) { p.s.put(key, value) }

// Delete deletes key if it exists.
func (p Pairs) Delete(key []byte) { p.s.delete(key) }

// Ascend calls visit for the pairs from the key from on, in ascending order, until it returns
// false. The pairs must not be changed meanwhile.
func (p Pairs) Ascend(from []byte, visit func(key, value []byte) bool) {
	p.s.data.Ascend(unsafeString(from), func(key string, value []byte) bool { return visit(unsafeBytes(key), value) })
}

// loadCommands passes s to the custom commands, if any.
func (o *Options) loadCommands(s *state) error {
	if o.Commands == nil {
		return nil
	}
	return o.Commands.Load(Pairs{s})
}

// notifyApplied reports the applied index to the custom commands, if any.
func (o *Options) notifyApplied(index uint64) {
	if o.Commands != nil {
		o.Commands.Applied(index)
	}
}
