package query

import (
	"context"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/timezone"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// As in PostgreSQL, a timestamp or a date equals the timestamptz that it means in the session's time zone, at the time of the check. That
// is not one to one. A local time that a transition skips means the same instant as a later one. A local time that occurs twice means only
// its second instant. So a key can equal several keys of the other table, or none.

// dependsOnZone reports whether the foreign key compares a timestamptz with a local time.
func (c *foreignKeyCheck) dependsOnZone() bool {
	for i, column := range c.Columns {
		if comparesInZone(c.From.Columns[column].Type.Kind, c.referenced.Columns[c.Referenced[i]].Type.Kind) {
			return true
		}
	}
	return false
}

func comparesInZone(a, b value.Kind) bool {
	return (a == value.TimestampTZ) != (b == value.TimestampTZ)
}

// equalValues returns the values of a kind that equal v. A nil zone is UTC.
func equalValues(v value.Value, k value.Kind, zone *time.Location) (list []value.Value) {
	add := func(equal value.Value) {
		if x, ok := convertExactly(equal, k); ok && !slices.Contains(list, x) {
			list = append(list, x)
		}
	}
	const microsPerSecond, longestGap = 1_000_000, 24 * 3600 // the gap in seconds
	switch {
	case zone == nil || !comparesInZone(v.Kind(), k) || v.Infinite():
		add(v)
	case k == value.TimestampTZ:
		if local, ok := convertExactly(v, value.Timestamp); ok {
			add(value.NewTimestampTZ(local.Int() - timezone.OffsetOfLocal(zone, time.UnixMicro(local.Int()).Unix())*microsPerSecond))
		}
	default:
		at := time.UnixMicro(v.Int()).Unix()
		for _, near := range []int64{at, at - longestGap, at + longestGap} {
			if offset := timezone.Offset(zone, near); timezone.OffsetOfLocal(zone, at+offset) == offset {
				add(value.NewTimestamp(v.Int() + offset*microsPerSecond))
			}
		}
	}
	return list
}

// equalKeys returns the keys that equal key, with its times converted for some columns of t.
func (f *foreignKeys) equalKeys(key []value.Value, t *catalog.Table, columns []int) [][]value.Value {
	keys := [][]value.Value{key}
	for i, column := range columns {
		kind := t.Columns[column].Type.Kind
		if !comparesInZone(key[i].Kind(), kind) {
			continue
		}
		var converted [][]value.Value
		for _, x := range equalValues(key[i], kind, f.session.Locale().Zone) {
			for _, k := range keys {
				converted = append(converted, slices.Replace(slices.Clone(k), i, i+1, x))
			}
		}
		keys = converted
	}
	return keys
}

// referringKeys replaces each key of a check by those that a referring row can have, if these depend on the time zone.
func (f *foreignKeys) referringKeys(c *foreignKeyCheck, keys []foreignKeyValue) (list []foreignKeyValue) {
	if !c.dependsOnZone() {
		return keys
	}
	for _, v := range keys {
		for _, values := range f.equalKeys(v.values, c.From, c.Columns) {
			list = append(list, foreignKeyValue{row: v.row, values: values, next: v.next})
		}
	}
	return list
}

// looksUpInZone reports whether the referenced rows of a check depend on the time zone. foreignKeyValue.row then only tells its keys apart.
func (c *foreignKeyCheck) looksUpInZone() bool { return c.event == keyReferenced && c.dependsOnZone() }

// keepMissingInZone is keepMissingKeys for such a check. The keys that equal one reference can be in different partitions.
func (f *foreignKeys) keepMissingInZone(ctx context.Context, c *foreignKeyCheck) error {
	type candidate struct {
		check *foreignKeyCheck
		row   string
	}
	var checks []*foreignKeyCheck // one for each table
	candidates := make([][]candidate, len(c.keys))
	for i, v := range c.keys {
		for _, values := range f.equalKeys(v.values, c.referenced, c.Referenced) {
			r := c.routed(f.schema, values)
			at := slices.IndexFunc(checks, func(o *foreignKeyCheck) bool { return o.References == r.References })
			if at < 0 {
				at, checks = len(checks), append(checks, &foreignKeyCheck{Referrer: r, referenced: f.schema.Table(r.References), event: keyReferenced})
				if err := f.useTable(ctx, checks[at].referenced, lock.RowShare); err != nil {
					return err
				}
			}
			if row := checks[at].referencedKey(values); row != "" {
				candidates[i] = append(candidates[i], candidate{checks[at], row})
				checks[at].add(foreignKeyValue{row: row})
			}
		}
	}
	if err := f.keepMissingRows(ctx, checks...); err != nil {
		return err
	}
	keys := c.keys
	c.keys, c.known = nil, nil
	for i, v := range keys {
		if !slices.ContainsFunc(candidates[i], func(o candidate) bool { return !o.check.has(o.row) }) {
			c.add(v)
		}
	}
	return nil
}
