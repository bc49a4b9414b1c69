package consensus

import "sync"

// A hiddenMap holds a sync.Map, whose generic code each importer would otherwise compile again: see docs/contributing.md#build-time.
type hiddenMap struct{ m any }

func newHiddenMap() hiddenMap { return hiddenMap{new(sync.Map)} }

func mapIn(h hiddenMap) *sync.Map { return h.m.(*sync.Map) }
