package system

// delimiter returns the character between the elements of an array of the type.
func (d *typeInfo) delimiter() string {
	if d.name == "box" || d.name == "_box" {
		return ";"
	}
	return ","
}

// ranges has the OIDs of PostgreSQL's range types, each with its subtype, its multirange type
// and the operator class of its subtype.
var ranges = [][4]int{
	{3904, 23, 4451, 1978}, {3906, 1700, 4532, 3125}, {3908, 1114, 4533, 3128}, {3910, 1184, 4534, 3127}, {3912, 1082, 4535, 3122}, {3926, 20, 4536, 3124},
}

// fillRange adds the rows of pg_range.
func fillRange(_ *pgCatalog, add func(row)) {
	for _, r := range ranges {
		add(row{"rngtypid": r[0], "rngsubtype": r[1], "rngmultitypid": r[2], "rngsubopc": r[3]})
	}
}
