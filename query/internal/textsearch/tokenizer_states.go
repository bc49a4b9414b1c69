package textsearch

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The tokenizer is a backtracking automaton, like PostgreSQL's default parser. In each state the first transition that applies is
// taken. If none does, the automaton backtracks to the last try, and continues with the transition after that.

type stateID byte

const (
	base stateID = iota
	space
	asciiWord
	anyWord
	numberWord
	unsigned
	signedFirst
	signed
	decimalFirst
	decimal
	signedDecimalFirst
	signedDecimal
	signedVersion
	versionSign
	versionFirst
	version
	exponentFirst
	exponentSigned
	exponent
	entityFirst
	entity
	entityNumberFirst
	entityNumber
	entityHexFirst
	entityHex
	tagFirst
	tagXML
	tagClose
	tagName
	tagEmpty
	tag
	tagSingleQuoted
	tagSingleEscaped
	tagDoubleQuoted
	tagDoubleEscaped
	commentFirst
	commentSecond
	comment
	commentDash
	commentDashes
	blankEnd
	hostLabel
	domainFirst
	domainSecond
	domain
	hostHyphen
	portFirst
	port
	email
	url
	urlPathFirst
	urlPath
	protocolFirst
	protocolSecond
	fileFirst
	fileTilde
	fileDot
	file
	pathStart
	pathDot
	pathDots
	asciiHyphen
	asciiHyphenated
	wordHyphen
	wordHyphenated
	numberHyphen
	numberHyphenated
	hyphenDigits
	parts
	partHyphen
	wordPart
	numberPart
	digitsPart
)

// An action is what a transition does.
type action byte

const (
	step           action = iota // reads the character
	try                          // reads it, and comes back if no token follows
	endTagName                   // reads it; the text so far is the name of a tag
	restart                      // reads the token again from its beginning
	accept                       // ends the token before the character
	acceptCompound               // likewise; the next tokens are its parts
)

// A lookahead is a condition of a transition that depends on more than the next character.
type lookahead byte

const (
	atEnd lookahead = 1 + iota
	inScript
	hostWanted
	aHost
	aURLPath
)

type transition struct {
	on        func(rune) bool // nil: always, also at the end
	lookahead lookahead
	action    action
	to        stateID // after accept: where the next token begins
	kind      tokenKind
}

func isASCIILetter(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }
func isDigit(r rune) bool       { return r >= '0' && r <= '9' }
func isASCIIAlnum(r rune) bool  { return isASCIILetter(r) || isDigit(r) }
func isAlnum(r rune) bool       { return isLetter(r) || isDigit(r) }
func isAny(rune) bool           { return true }
func isURL(r rune) bool         { return r > ' ' && r < 0x7f && !strings.ContainsRune("\"<>\\^`{|}", r) }

// isLetter follows the C library, which counts the digits of other scripts as letters.
func isLetter(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCIILetter(r)
	}
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Nd, unicode.Other_Alphabetic)
}

// isSpace follows the C library, for which no-break spaces are none.
func isSpace(r rune) bool {
	return unicode.IsSpace(r) && r != 0x85 && r != 0xa0 && r != 0x2007 && r != 0x202f
}

// continuesWord reports whether a character is a letter or a combining mark.
func continuesWord(r rune) bool {
	return isLetter(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Mn, unicode.Me)
}

func in(set string) func(rune) bool {
	return func(r rune) bool { return strings.ContainsRune(set, r) }
}

func or(class func(rune) bool, set string) func(rune) bool {
	return func(r rune) bool { return class(r) || strings.ContainsRune(set, r) }
}

func on(class func(rune) bool, to stateID) transition { return transition{on: class, to: to} }
func maybe(class func(rune) bool, to stateID) transition {
	return transition{on: class, action: try, to: to}
}
func token(kind tokenKind) transition { return transition{action: accept, kind: kind} }
func compound(kind tokenKind) transition {
	return transition{action: acceptCompound, to: parts, kind: kind}
}

var (
	dot, hyphen, slash, atSign = in("."), in("-"), in("/"), in("@")
	hostJoiner, letterE        = in("-_"), in("eE")
	fileStart                  = or(isASCIIAlnum, "_")
	nameStart, nameRest        = or(isASCIILetter, ":_"), or(isAlnum, ":_.-")
	hexDigit                   = or(isDigit, "abcdefABCDEF")
	hostBeforePath             = transition{lookahead: hostWanted, action: accept, to: urlPathFirst, kind: host}
)

var states = [...][]transition{
	base: {
		maybe(in("<"), tagFirst), {lookahead: inScript, to: space}, on(isASCIILetter, asciiWord), on(isLetter, anyWord), on(isDigit, unsigned),
		maybe(in("-+"), signedFirst), maybe(in("&"), entityFirst), maybe(in("~"), fileTilde), maybe(slash, fileFirst), maybe(dot, pathStart), on(isAny, space),
	},
	space: {
		{on: in("<"), action: accept}, {lookahead: inScript, to: space}, {on: or(isAlnum, "-+&/"), action: accept}, on(isAny, space), token(blank),
	},
	asciiWord: {
		on(isASCIILetter, asciiWord), maybe(dot, domainFirst), maybe(dot, fileDot), maybe(hostJoiner, hostHyphen), maybe(hyphen, asciiHyphen), maybe(atSign, email),
		maybe(in(":"), protocolFirst), maybe(slash, fileFirst), maybe(isDigit, hostLabel), on(isDigit, numberWord), on(continuesWord, anyWord), token(word),
	},
	anyWord: {on(continuesWord, anyWord), on(isDigit, numberWord), maybe(hyphen, wordHyphen), token(word)},
	numberWord: {
		on(isDigit, numberWord), on(continuesWord, numberWord), maybe(atSign, email), maybe(slash, fileFirst), maybe(dot, fileDot), maybe(hyphen, numberHyphen), token(verbatim),
	},

	unsigned: {
		on(isDigit, unsigned), maybe(dot, domainFirst), maybe(dot, decimalFirst), maybe(letterE, exponentFirst), maybe(hostJoiner, hostHyphen), maybe(atSign, email),
		maybe(isASCIILetter, hostLabel), on(continuesWord, numberWord), maybe(slash, fileFirst), token(verbatim),
	},
	signedFirst:        {on(isDigit, signed)},
	signed:             {on(isDigit, signed), maybe(dot, signedDecimalFirst), maybe(letterE, exponentFirst), token(verbatim)},
	decimalFirst:       {on(isDigit, decimal)},
	decimal:            {on(isDigit, decimal), maybe(dot, versionFirst), maybe(letterE, exponentFirst), token(verbatim)},
	signedDecimalFirst: {on(isDigit, signedDecimal)},
	signedDecimal:      {on(isDigit, signedDecimal), maybe(dot, signedVersion), maybe(letterE, exponentFirst), token(verbatim)},
	signedVersion:      {{on: isDigit, action: restart, to: versionSign}}, // a version has no sign
	versionSign:        {on(isAny, blankEnd)},
	versionFirst:       {on(isDigit, version)},
	version:            {on(isDigit, version), maybe(dot, versionFirst), token(verbatim)},
	exponentFirst:      {on(isDigit, exponent), on(in("+-"), exponentSigned)},
	exponentSigned:     {on(isDigit, exponent)},
	exponent:           {on(isDigit, exponent), token(verbatim)},

	entityFirst:       {on(in("#"), entityNumberFirst), on(nameStart, entity)},
	entity:            {on(nameRest, entity), on(in(";"), blankEnd)},
	entityNumberFirst: {on(in("xX"), entityHexFirst), on(isDigit, entityNumber)},
	entityNumber:      {on(isDigit, entityNumber), on(in(";"), blankEnd)},
	entityHexFirst:    {on(hexDigit, entityHex)},
	entityHex:         {on(hexDigit, entityHex), on(in(";"), blankEnd)},

	tagFirst: {on(slash, tagClose), on(in("!"), commentFirst), on(in("?"), tagXML), on(nameStart, tagName)},
	tagXML:   {on(in("x"), tag)},
	tagClose: {on(isASCIILetter, tagName)},
	tagName:  {on(slash, tagEmpty), {on: in(">"), action: endTagName, to: blankEnd}, {on: isSpace, action: endTagName, to: tag}, on(nameRest, tagName)},
	tagEmpty: {on(in(">"), blankEnd)},
	tag: {
		on(in(">"), blankEnd), on(in("'"), tagSingleQuoted), on(in(`"`), tagDoubleQuoted), on(or(isASCIIAlnum, "=-_#/:.&?%~"), tag), on(isSpace, tag),
	},
	tagSingleQuoted:  {on(in(`\`), tagSingleEscaped), on(in("'"), tag), on(isAny, tagSingleQuoted)},
	tagSingleEscaped: {on(isAny, tagSingleQuoted)},
	tagDoubleQuoted:  {on(in(`\`), tagDoubleEscaped), on(in(`"`), tag), on(isAny, tagDoubleQuoted)},
	tagDoubleEscaped: {on(isAny, tagDoubleQuoted)},
	commentFirst:     {on(hyphen, commentSecond), on(in("dD"), tag)},
	commentSecond:    {on(hyphen, comment)},
	comment:          {on(hyphen, commentDash), on(isAny, comment)},
	commentDash:      {on(hyphen, commentDashes), on(isAny, comment)},
	commentDashes:    {on(hyphen, commentDashes), on(in(">"), blankEnd), on(isAny, comment)},
	blankEnd:         {token(blank)},

	hostLabel:   {on(isASCIIAlnum, hostLabel), maybe(atSign, email), maybe(dot, domainFirst), maybe(hostJoiner, hostHyphen)},
	domainFirst: {on(isASCIILetter, domainSecond), on(isDigit, hostLabel)},
	domainSecond: {
		on(isASCIILetter, domain), maybe(isDigit, hostLabel), maybe(hostJoiner, hostHyphen), maybe(dot, domainFirst), maybe(atSign, email),
	},
	domain: {
		on(isASCIILetter, domain), on(isDigit, hostLabel), maybe(in(":"), portFirst), maybe(hostJoiner, hostHyphen), maybe(dot, domainFirst), maybe(atSign, email),
		hostBeforePath, maybe(slash, url), token(host),
	},
	hostHyphen:     {on(isASCIIAlnum, hostLabel)},
	portFirst:      {on(isDigit, port)},
	port:           {on(isDigit, port), hostBeforePath, maybe(slash, url), token(host)},
	email:          {{lookahead: aHost, action: accept, kind: verbatim}},
	url:            {{lookahead: aURLPath, action: acceptCompound, kind: verbatim}},
	urlPathFirst:   {on(isURL, urlPath)},
	urlPath:        {on(isURL, urlPath), token(verbatim)},
	protocolFirst:  {on(slash, protocolSecond)},
	protocolSecond: {on(slash, blankEnd)},

	fileFirst: {on(fileStart, file), on(dot, pathDot), maybe(in("~"), fileTilde)},
	fileTilde: {on(fileStart, file), on(slash, fileFirst)},
	fileDot:   {on(fileStart, file)},
	file:      {on(or(fileStart, "-"), file), maybe(dot, fileDot), maybe(slash, fileFirst), token(verbatim)},
	pathStart: {on(dot, pathDots), on(slash, fileFirst)},
	pathDot:   {on(fileStart, file), on(dot, pathDots), on(slash, fileFirst)},
	pathDots: {
		{lookahead: atEnd, action: accept, kind: verbatim}, maybe(slash, fileFirst), {on: or(isSpace, "/"), action: accept, kind: verbatim},
	},

	asciiHyphen: {on(isASCIILetter, asciiHyphenated), on(isLetter, wordHyphenated), on(isDigit, hyphenDigits)},
	asciiHyphenated: {
		on(isASCIILetter, asciiHyphenated), on(continuesWord, wordHyphenated), on(isDigit, numberHyphenated), maybe(hyphen, asciiHyphen), compound(word),
	},
	wordHyphen:       {on(isLetter, wordHyphenated), on(isDigit, hyphenDigits)},
	wordHyphenated:   {on(continuesWord, wordHyphenated), on(isDigit, numberHyphenated), maybe(hyphen, wordHyphen), compound(word)},
	numberHyphen:     {on(isLetter, numberHyphenated), on(isDigit, hyphenDigits)},
	numberHyphenated: {on(isDigit, numberHyphenated), on(continuesWord, numberHyphenated), maybe(hyphen, numberHyphen), compound(verbatim)},
	hyphenDigits:     {on(isDigit, hyphenDigits), on(continuesWord, numberHyphenated)},
	parts:            {on(isLetter, wordPart), maybe(isDigit, digitsPart), maybe(hyphen, partHyphen), {action: restart, to: base}},
	partHyphen:       {{on: isDigit, action: accept, to: parts}, {on: continuesWord, action: accept, to: parts}},
	wordPart:         {on(continuesWord, wordPart), on(isDigit, numberPart), {action: accept, to: parts, kind: word}},
	numberPart:       {on(isDigit, numberPart), on(continuesWord, numberPart), {action: accept, to: parts, kind: verbatim}},
	digitsPart:       {on(isDigit, digitsPart), on(continuesWord, numberPart)},
}
