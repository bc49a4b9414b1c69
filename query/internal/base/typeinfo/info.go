package typeinfo

// A Category is a group of types among which overload resolution prefers one.
type Category byte

// The categories.
const (
	Other Category = iota
	Numeric
	String
	DateTime
	Network
	Range

	// An Info has Other for the following. They only decide between created overloads and others.
	Array
	BitString
	Boolean
	Composite
	Enum
	Pseudo
	Timespan
)

// An Info describes a kind.
type Info struct {
	// Name is the name in pg_type, empty if the kind has many types. SQL is the name in messages; the default is Name.
	Name, SQL string
	// OID is PostgreSQL's. It is 0 for the type of an extension, which gets one in each database.
	OID uint32
	// Extension creates the type. It is empty for a built-in one.
	Extension string
	// Format is the least cluster format that can store the kind, if that is above 4.
	Format uint64

	Category  Category
	Preferred bool
	// Unordered says that SQL can neither compare nor sort the values.
	Unordered bool
	// Overloads says that its operators, apart from comparisons, are functions with the operator's name.
	Overloads bool
	// HasPrecision says that its modifier is the number of fractional digits of the seconds.
	HasPrecision bool
	// HasClock says that its text can be a word such as now.
	HasClock bool
	// BinaryBytes is the size of the binary format, 0 if it varies or is not described.
	BinaryBytes int
	// Class and Family are the OIDs of its B-tree operator class and family in PostgreSQL, 0 if the catalog shows none.
	Class, Family int
	// Samples are texts at and beyond the limits of the type, with which tests compare it with PostgreSQL.
	Samples []string
}
