package sqlstate

import (
	"errors"
	"fmt"
	"strings"
)

// A Code is an SQLSTATE: five letters and digits, of which the first two are its class.
type Code string

// The codes, by class.
const (
	// Success is the code of notices.
	Success    Code = "00000"
	Warning    Code = "01000"
	NotGranted Code = "01007"
	NotRevoked Code = "01006"

	ProtocolViolation Code = "08P01"

	FeatureNotSupported Code = "0A000"

	DataException              Code = "22000"
	StringTooLong              Code = "22001"
	NumericOutOfRange          Code = "22003"
	NullNotAllowed             Code = "22004"
	InvalidDatetime            Code = "22007"
	DatetimeOutOfRange         Code = "22008"
	InvalidZone                Code = "22009"
	DivisionByZero             Code = "22012"
	ArraySubscriptError        Code = "2202E"
	InvalidFrameSize           Code = "22013"
	InvalidNtile               Code = "22014"
	IntervalOutOfRange         Code = "22015"
	InvalidNthValue            Code = "22016"
	InvalidLogarithm           Code = "2201E"
	InvalidPattern             Code = "2201B"
	InvalidPower               Code = "2201F"
	InvalidWidthBucket         Code = "2201G"
	InvalidTablesampleRepeat   Code = "2202G"
	InvalidTablesampleArgument Code = "2202H"
	InvalidRowsInLimit         Code = "2201W"
	InvalidRowsInOffset        Code = "2201X"
	CharacterNotInRepertoire   Code = "22021"
	InvalidParameterValue      Code = "22023"
	InvalidEscape              Code = "22025"
	SequenceLimitExceeded      Code = "2200H"
	InvalidText                Code = "22P02"
	InvalidBinary              Code = "22P03"
	BadCopyFormat              Code = "22P04"
	StringLengthMismatch       Code = "22026"
	SubstringError             Code = "22011"
	ArraySubscript             Code = "2202E"
	CardinalityViolation       Code = "21000"
	NotNullViolation           Code = "23502"
	ForeignKeyViolation        Code = "23503"
	UniqueViolation            Code = "23505"
	CheckViolation             Code = "23514"
	ActiveTransaction          Code = "25001"
	ReadOnlyTransaction        Code = "25006"
	NoActiveTransaction        Code = "25P01"
	FailedTransaction          Code = "25P02"
	IdleInTransaction          Code = "25P03"
	InvalidStatementName       Code = "26000"
	InvalidGrant               Code = "0LP01"
	InvalidAuthorization       Code = "28000"
	InvalidPassword            Code = "28P01"
	DependentObjects           Code = "2BP01"
	InvalidCursorState         Code = "24000"
	WithCheckOptionViolation   Code = "44000"
	InvalidCursorName          Code = "34000"
	ExternalRoutineError       Code = "39000"
	InvalidSavepoint           Code = "3B001"
	GeneratedAlways            Code = "428C9"
	UndefinedDatabase          Code = "3D000"
	UndefinedSchema            Code = "3F000"
	SerializationFailure       Code = "40001"
	StatementUnknown           Code = "40003"
	DeadlockDetected           Code = "40P01"
	InsufficientPrivilege      Code = "42501"
	SyntaxError                Code = "42601"
	InvalidName                Code = "42602"
	NameTooLong                Code = "42622"
	DuplicateColumn            Code = "42701"
	AmbiguousColumn            Code = "42702"
	UndefinedColumn            Code = "42703"
	UndefinedObject            Code = "42704"
	DuplicateObject            Code = "42710"
	DuplicateFunction          Code = "42723"
	NoReturn                   Code = "2F005"
	DuplicateAlias             Code = "42712"
	AmbiguousFunction          Code = "42725"
	GroupingError              Code = "42803"
	DatatypeMismatch           Code = "42804"
	WrongObjectType            Code = "42809"
	InvalidForeignKey          Code = "42830"
	CannotCoerce               Code = "42846"
	ReservedName               Code = "42939"
	CaseNotFound               Code = "20000"
	UndefinedFunction          Code = "42883"
	UndefinedTable             Code = "42P01"
	UndefinedParameter         Code = "42P02"
	DuplicateCursor            Code = "42P03"
	DuplicateDatabase          Code = "42P04"
	DuplicateStatement         Code = "42P05"
	DuplicateSchema            Code = "42P06"
	DuplicateTable             Code = "42P07"
	AmbiguousAlias             Code = "42P09"
	InvalidColumnReference     Code = "42P10"
	InvalidFunction            Code = "42P13"
	InvalidSchemaDefinition    Code = "42P15"
	InvalidTableDefinition     Code = "42P16"
	InvalidObjectDefinition    Code = "42P17"
	IndeterminateDatatype      Code = "42P18"
	InvalidRecursion           Code = "42P19"
	WindowingError             Code = "42P20"
	CollationMismatch          Code = "42P21"
	InsufficientResources      Code = "53000"
	DiskFull                   Code = "53100"
	OutOfMemory                Code = "53200"
	TooManyConnections         Code = "53300"
	ConfigurationLimit         Code = "53400"
	ProgramLimit               Code = "54000"
	StatementTooComplex        Code = "54001"
	TooManyColumns             Code = "54011"
	NotInPrerequisiteState     Code = "55000"
	ObjectInUse                Code = "55006"
	CannotChangeNow            Code = "55P02"
	LockNotAvailable           Code = "55P03"
	QueryCanceled              Code = "57014"
	AdminShutdown              Code = "57P01"
	CannotConnectNow           Code = "57P03"
	IdleSession                Code = "57P05"
	IOError                    Code = "58030"
	SnapshotTooOld             Code = "72000"
	RaiseException             Code = "P0001"
	NoDataFound                Code = "P0002"
	TooManyRows                Code = "P0003"
	AssertFailure              Code = "P0004"
	InternalError              Code = "XX000"
	DataCorrupted              Code = "XX001"
)

// An Error is the error of a statement, with the fields that PostgreSQL's protocol has.
type Error struct {
	Code    Code
	Message string
	// Detail has further facts, and Hint says what to do. Both are optional.
	Detail, Hint string
	// Context is the position in the data, in PostgreSQL's form: "COPY t, line 3".
	Context string
	// Position is the position of the error in the statement, in characters from 1; 0 if there is none.
	Position int
	// Schema, Table, Column and Constraint name the object that the error is about, if there is one.
	Schema, Table, Column, Constraint string
	// Severity is that of a notice: DEBUG, LOG, INFO, NOTICE or WARNING. If it is empty, Success is a NOTICE and other codes are a WARNING.
	Severity string `json:",omitempty"`

	cause error
}

// New returns an error with a code. A cause can be given with %w.
func New(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), cause: errors.Unwrap(err)}
}

// Error returns the message with its code and position.
func (e *Error) Error() string {
	text := e.Message + " (SQLSTATE " + string(e.Code)
	if e.Position > 0 {
		text += fmt.Sprintf(", at character %d", e.Position)
	}
	return text + ")"
}

// Unwrap returns the cause that New received with %w.
func (e *Error) Unwrap() error { return e.cause }

// At returns the error with a position, unless it has one: the innermost position is the most exact.
//
//go:noinline // a copy for each of its many calls slows the build
func (e *Error) At(position int) *Error {
	if e.Position != 0 || position == 0 {
		return e
	}
	c := *e
	c.Position = position
	return &c
}

// With returns the error with a detail and a hint. Either may be empty.
//
//go:noinline // a copy for each of its many calls slows the build
func (e *Error) With(detail, hint string) *Error {
	c := *e
	c.Detail, c.Hint = detail, hint
	return &c
}

// In returns the error with a context.
func (e *Error) In(context string) *Error {
	c := *e
	c.Context = context
	return &c
}

// On returns the error with the table that it is about, and the column or constraint, which may be empty. A table that is not in
// public has its schema and a zero byte before its name, as catalog.Table.QualifiedName returns it.
func (e *Error) On(table, column, constraint string) *Error {
	c := *e
	c.Schema, c.Table, c.Column, c.Constraint = "public", table, column, constraint
	if schema, name, ok := strings.Cut(table, "\x00"); ok {
		c.Schema, c.Table = schema, name
	}
	return &c
}

// Of returns the code of an error: InternalError if it has none, and "" for nil.
func Of(err error) Code {
	if err == nil {
		return ""
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return InternalError
}

// MessageOf returns the message of an error without its code.
func MessageOf(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.Message
	}
	return err.Error()
}

// Wrap returns an error whose message does not include its cause. Unwrap returns the cause.
func Wrap(code Code, cause error, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), cause: cause}
}
