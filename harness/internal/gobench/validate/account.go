package validate

import (
	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/accounting"
)

// explained says where the operations of a benchmark have spent their time, and which functions have used the CPUs. Either may be nil.
type explained struct {
	Account *accounting.Account
	Profile *profile.Profile
}

// accountOf returns the account of a row's benchmark, zero if there is none. Rows of the same benchmark share it.
func (v *validation) accountOf(x *row) explained { return v.accounts[x.benchmark] }
