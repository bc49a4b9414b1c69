package function

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/value"
)

// extensionFunctions returns the members of extensions that are written in Go. Their names are those of the extension and of the member
// with a dot between them, so only the binder can call them.
func extensionFunctions() (list []Scalar) {
	for _, e := range extension.All {
		for _, m := range e.Members {
			if m.Call == nil && m.SlowCall == nil {
				continue
			}
			name, _ := m.Result()
			result := extension.TypeOf(name)
			f := Scalar{
				Name: e.Name + "." + m.Name(), Result: result.Kind, Element: result.Element, Nulls: m.Nulls,
				Stable: m.Volatility == "stable", Volatile: m.Volatility == "volatile", call: m.Call,
			}
			for _, p := range m.Parameters() {
				f.Args = append(f.Args, extension.TypeOf(p.Type).Kind)
			}
			if m.SlowCall != nil {
				f.slowCall = func(ctx context.Context, a args) (value.Value, error) {
					poller := interrupt.NewPoller(ctx)
					return m.SlowCall(&poller, a)
				}
			}
			list = append(list, f)
		}
	}
	return list
}
