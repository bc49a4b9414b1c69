package system

import "github.com/phantomdb/phantomdb/query/value"

// firstCast is the OID of the first row of pg_cast, as in PostgreSQL.
const firstCast = 10035

// fillCast adds the rows of pg_cast. As in PostgreSQL, it leaves out the conversions of all types to and from text. No built-in
// cast has a function.
func fillCast(w *pgCatalog, add func(row)) {
	fillCreatedCasts(w, add)
	if !w.builtIn {
		return
	}
	oid := firstCast
	cast := func(from, to uint32, context string) {
		add(row{"oid": oid, "castsource": from, "casttarget": to, "castcontext": context, "castmethod": "f"})
		oid++
	}
	for from := range value.Kinds() {
		for to := range value.Kinds() {
			switch source, target := from.Info().OID, to.Info().OID; {
			case source == 0 || target == 0:
			case from == to || source == typeText || target == typeText || from == value.Char || to == value.Char || !value.Castable(from, to):
			case from.CastsImplicitly(to):
				cast(source, target, "i")
			case from.CastsOnAssignment(to):
				cast(source, target, "a")
			default:
				cast(source, target, "e")
			}
		}
	}
	texts := []uint32{typeText, typeBpchar, typeVarchar}
	for _, source := range texts {
		for _, target := range texts {
			if source != target {
				cast(source, target, "i")
			}
		}
	}
}
