package typeinfo

// The bits by which the grammar and a type modifier give the fields of an interval type.
const (
	month     = 1 << 1
	year      = 1 << 2
	day       = 1 << 3
	hour      = 1 << 10
	minute    = 1 << 11
	second    = 1 << 12
	allFields = 1<<15 - 1
)

// IntervalFields has what follows INTERVAL in SQL, for each valid set of bits.
var IntervalFields = map[int32]string{
	allFields: "", year: " year", month: " month", day: " day", hour: " hour", minute: " minute", second: " second",
	year | month: " year to month", day | hour: " day to hour", day | hour | minute: " day to minute", day | hour | minute | second: " day to second",
	hour | minute: " hour to minute", hour | minute | second: " hour to second", minute | second: " minute to second",
}

// AnyPrecision is the precision in the modifier of an interval type that has only fields.
const AnyPrecision = 0xffff
