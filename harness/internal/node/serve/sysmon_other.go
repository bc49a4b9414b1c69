//go:build !linux

package serve

import "context"

func deferSysmon(context.Context) {}
