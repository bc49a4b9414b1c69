package answers

const RecordCommand = recordCommand

var (
	PathOf = pathOf
	Load   = load
	Parse  = parse
	Format = format
)
