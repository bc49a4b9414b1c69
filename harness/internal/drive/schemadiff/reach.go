package schemadiff

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
)

// Verbs are a set of the things that statements do to a table.
type Verbs uint8

// The verbs.
const (
	Reads Verbs = 1 << iota
	Inserts
	Updates
	Deletes

	Writes = Inserts | Updates | Deletes
	Any    = Reads | Writes
)

// Writers has the name of a statement with each verb that writes.
var Writers = []struct {
	Verb Verbs
	Name string
}{{Inserts, "insert"}, {Updates, "update"}, {Deletes, "delete"}}

// A Reach has the names that a statement may use, in lower case, with what it may do to a table of that name. It follows from the texts
// alone, so it is also known of a statement that cannot run. It may have too many, and lacks only names that are computed.
type Reach map[string]Verbs

// Does reports whether it has a name with one of some verbs.
func (r Reach) Does(verbs Verbs, name string) bool { return r[strings.ToLower(name)]&verbs != 0 }

const namePattern = `(?:"[^"\n]+"|[\pL_][\pL\pN_$]*)`

var (
	anyName = regexp.MustCompile(namePattern)
	target  = regexp.MustCompile(`\b(insert\s+into|merge\s+into|delete\s+from|update|copy|truncate|refresh\s+materialized\s+view(?:\s+concurrently)?)\s+(?:table\s+)?(?:only\s+)?(?:` + namePattern + `\.)*(` + namePattern + `)`)
	upsert  = regexp.MustCompile(`\bdo\s+update\b`)
	// events matches those in the definition of a trigger or a rule.
	events = regexp.MustCompile(`\b(?:BEFORE|AFTER|OF|OR|ON) (INSERT|UPDATE|DELETE|TRUNCATE)\b`)

	verbsByWord = map[string]Verbs{"insert": Inserts, "copy": Inserts, "update": Updates, "delete": Deletes, "truncate": Deletes, "merge": Writes, "refresh": Writes}
)

// ReachOfText returns the names in some SQL itself.
func ReachOfText(sql string) Reach {
	sql = strings.ToLower(sql)
	r := Reach{}
	for _, name := range anyName.FindAllString(sql, -1) {
		r[strings.Trim(name, `"`)] = Reads
	}
	for _, m := range target.FindAllStringSubmatch(sql, -1) {
		verbs := verbsByWord[strings.Fields(m[1])[0]]
		if verbs == Inserts && upsert.MatchString(sql) {
			verbs |= Updates
		}
		r[strings.Trim(m[2], `"`)] |= verbs
	}
	return r
}

// Events returns the verbs that fire a trigger or a rule.
func Events(definition string) (verbs Verbs) {
	for _, m := range events.FindAllStringSubmatch(definition, -1) {
		verbs |= verbsByWord[strings.ToLower(m[1])]
	}
	return verbs
}

// Dependencies has the definitions that the use of a name brings in.
type Dependencies map[string][]dependency

type dependency struct {
	when  Verbs
	kind  Kind
	reach Reach
}

// Dependencies returns those of its views, functions, types and tables.
func (c Catalog) Dependencies() Dependencies {
	all := Dependencies{}
	for id, definition := range c {
		name, d := cmp.Or(id.Table.Name, id.Name), dependency{Any, id.Kind, ReachOfText(definition)}
		switch id.Kind {
		case View, Function, Type, Policy, Column:
		case Default:
			d.when = Inserts
		case Constraint, Index:
			d.when = Inserts | Updates
		case Trigger:
			d.when = Events(definition)
		case ForeignKey:
			name, d.when, d.reach = id.Detail, Deletes, Reach{}
			if strings.Contains(definition, "ON DELETE CASCADE") {
				d.reach[strings.ToLower(id.Table.Name)] = Reads | Deletes
			}
		default:
			continue
		}
		name = strings.ToLower(name)
		all[name] = append(all[name], d)
	}
	return all
}

// Reach returns all that a statement may use, and the part of that in the bodies of functions, which the server checks only when they run.
func (deps Dependencies) Reach(sql string) (all, inFunctions Reach) {
	all, inFunctions = Reach{}, Reach{}
	var add func(r Reach, further Verbs)
	add = func(r Reach, further Verbs) {
		for name, verbs := range r {
			fresh := (verbs | further) &^ all[name]
			all[name] |= fresh
			for _, d := range deps[name] {
				switch {
				case d.when&fresh == 0:
				case d.kind == View: // it may pass a write on
					add(d.reach, fresh)
				case d.kind == Function:
					maps.Copy(inFunctions, d.reach)
					add(d.reach, 0)
				default:
					add(d.reach, 0)
				}
			}
		}
	}
	add(ReachOfText(sql), 0)
	return all, inFunctions
}
