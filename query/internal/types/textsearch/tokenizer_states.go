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
func isURLRune(r rune) bool     { return r > ' ' && r < 0x7f && !strings.ContainsRune("\"<>\\^`{|}", r) }

// isLetter reports whether r is a letter. Like the C library, it counts the digits of other scripts as letters.
func isLetter(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCIILetter(r)
	}
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Nd, unicode.Other_Alphabetic)
}

// isSpace reports whether r is white space. Like the C library, it does not count no-break spaces.
func isSpace(r rune) bool {
	return unicode.IsSpace(r) && r != 0x85 && r != 0xa0 && r != 0x2007 && r != 0x202f
}

// continuesWord reports whether a character is a letter or a combining mark.
func continuesWord(r rune) bool {
	return isLetter(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Mn, unicode.Me)
}

// oneOf returns the class of the characters in set.
func oneOf(set string) func(rune) bool {
	return func(r rune) bool { return strings.ContainsRune(set, r) }
}

// classOr returns a class extended by the characters in set.
func classOr(class func(rune) bool, set string) func(rune) bool {
	return func(r rune) bool { return class(r) || strings.ContainsRune(set, r) }
}

// on returns a transition that reads a character of a class.
func on(class func(rune) bool, to stateID) transition { return transition{on: class, to: to} }

// maybe returns a transition that reads a character of a class, with backtracking: if no token follows, the automaton
// tries the next transition.
func maybe(class func(rune) bool, to stateID) transition {
	return transition{on: class, action: try, to: to}
}

// acceptAs returns a transition that ends a token of a kind before the next character.
func acceptAs(kind tokenKind) transition { return transition{action: accept, kind: kind} }

// acceptWithParts returns a transition that ends a hyphenated word, and then reads it again for its parts.
func acceptWithParts(kind tokenKind) transition {
	return transition{action: acceptCompound, to: parts, kind: kind}
}

var (
	dot, hyphen, slash, atSign = oneOf("."), oneOf("-"), oneOf("/"), oneOf("@")
	hostJoiner, letterE        = oneOf("-_"), oneOf("eE")
	fileStart                  = classOr(isASCIIAlnum, "_")
	nameStart, nameRest        = classOr(isASCIILetter, ":_"), classOr(isAlnum, ":_.-")
	hexDigit                   = classOr(isDigit, "abcdefABCDEF")
	hostBeforePath             = transition{lookahead: hostWanted, action: accept, to: urlPathFirst, kind: host}
)

var states = [...][]transition{
	base: {
		maybe(oneOf("<"), tagFirst), {lookahead: inScript, to: space}, on(isASCIILetter, asciiWord), on(isLetter, anyWord), on(isDigit, unsigned),
		maybe(oneOf("-+"), signedFirst), maybe(oneOf("&"), entityFirst), maybe(oneOf("~"), fileTilde), maybe(slash, fileFirst), maybe(dot, pathStart), on(isAny, space),
	},
	space: {
		{on: oneOf("<"), action: accept}, {lookahead: inScript, to: space}, {on: classOr(isAlnum, "-+&/"), action: accept}, on(isAny, space), acceptAs(blank),
	},
	asciiWord: {
		on(isASCIILetter, asciiWord), maybe(dot, domainFirst), maybe(dot, fileDot), maybe(hostJoiner, hostHyphen), maybe(hyphen, asciiHyphen), maybe(atSign, email),
		maybe(oneOf(":"), protocolFirst), maybe(slash, fileFirst), maybe(isDigit, hostLabel), on(isDigit, numberWord), on(continuesWord, anyWord), acceptAs(word),
	},
	anyWord: {on(continuesWord, anyWord), on(isDigit, numberWord), maybe(hyphen, wordHyphen), acceptAs(word)},
	numberWord: {
		on(isDigit, numberWord), on(continuesWord, numberWord), maybe(atSign, email), maybe(slash, fileFirst), maybe(dot, fileDot), maybe(hyphen, numberHyphen), acceptAs(verbatim),
	},

	unsigned: {
		on(isDigit, unsigned), maybe(dot, domainFirst), maybe(dot, decimalFirst), maybe(letterE, exponentFirst), maybe(hostJoiner, hostHyphen), maybe(atSign, email),
		maybe(isASCIILetter, hostLabel), on(continuesWord, numberWord), maybe(slash, fileFirst), acceptAs(verbatim),
	},
	signedFirst:        {on(isDigit, signed)},
	signed:             {on(isDigit, signed), maybe(dot, signedDecimalFirst), maybe(letterE, exponentFirst), acceptAs(verbatim)},
	decimalFirst:       {on(isDigit, decimal)},
	decimal:            {on(isDigit, decimal), maybe(dot, versionFirst), maybe(letterE, exponentFirst), acceptAs(verbatim)},
	signedDecimalFirst: {on(isDigit, signedDecimal)},
	signedDecimal:      {on(isDigit, signedDecimal), maybe(dot, signedVersion), maybe(letterE, exponentFirst), acceptAs(verbatim)},
	signedVersion:      {{on: isDigit, action: restart, to: versionSign}}, // a version has no sign
	versionSign:        {on(isAny, blankEnd)},
	versionFirst:       {on(isDigit, version)},
	version:            {on(isDigit, version), maybe(dot, versionFirst), acceptAs(verbatim)},
	exponentFirst:      {on(isDigit, exponent), on(oneOf("+-"), exponentSigned)},
	exponentSigned:     {on(isDigit, exponent)},
	exponent:           {on(isDigit, exponent), acceptAs(verbatim)},

	entityFirst:       {on(oneOf("#"), entityNumberFirst), on(nameStart, entity)},
	entity:            {on(nameRest, entity), on(oneOf(";"), blankEnd)},
	entityNumberFirst: {on(oneOf("xX"), entityHexFirst), on(isDigit, entityNumber)},
	entityNumber:      {on(isDigit, entityNumber), on(oneOf(";"), blankEnd)},
	entityHexFirst:    {on(hexDigit, entityHex)},
	entityHex:         {on(hexDigit, entityHex), on(oneOf(";"), blankEnd)},

	tagFirst: {on(slash, tagClose), on(oneOf("!"), commentFirst), on(oneOf("?"), tagXML), on(nameStart, tagName)},
	tagXML:   {on(oneOf("x"), tag)},
	tagClose: {on(isASCIILetter, tagName)},
	tagName:  {on(slash, tagEmpty), {on: oneOf(">"), action: endTagName, to: blankEnd}, {on: isSpace, action: endTagName, to: tag}, on(nameRest, tagName)},
	tagEmpty: {on(oneOf(">"), blankEnd)},
	tag: {
		on(oneOf(">"), blankEnd), on(oneOf("'"), tagSingleQuoted), on(oneOf(`"`), tagDoubleQuoted), on(classOr(isASCIIAlnum, "=-_#/:.&?%~"), tag), on(isSpace, tag),
	},
	tagSingleQuoted:  {on(oneOf(`\`), tagSingleEscaped), on(oneOf("'"), tag), on(isAny, tagSingleQuoted)},
	tagSingleEscaped: {on(isAny, tagSingleQuoted)},
	tagDoubleQuoted:  {on(oneOf(`\`), tagDoubleEscaped), on(oneOf(`"`), tag), on(isAny, tagDoubleQuoted)},
	tagDoubleEscaped: {on(isAny, tagDoubleQuoted)},
	commentFirst:     {on(hyphen, commentSecond), on(oneOf("dD"), tag)},
	commentSecond:    {on(hyphen, comment)},
	comment:          {on(hyphen, commentDash), on(isAny, comment)},
	commentDash:      {on(hyphen, commentDashes), on(isAny, comment)},
	commentDashes:    {on(hyphen, commentDashes), on(oneOf(">"), blankEnd), on(isAny, comment)},
	blankEnd:         {acceptAs(blank)},

	hostLabel:   {on(isASCIIAlnum, hostLabel), maybe(atSign, email), maybe(dot, domainFirst), maybe(hostJoiner, hostHyphen)},
	domainFirst: {on(isASCIILetter, domainSecond), on(isDigit, hostLabel)},
	domainSecond: {
		on(isASCIILetter, domain), maybe(isDigit, hostLabel), maybe(hostJoiner, hostHyphen), maybe(dot, domainFirst), maybe(atSign, email),
	},
	domain: {
		on(isASCIILetter, domain), on(isDigit, hostLabel), maybe(oneOf(":"), portFirst), maybe(hostJoiner, hostHyphen), maybe(dot, domainFirst), maybe(atSign, email),
		hostBeforePath, maybe(slash, url), acceptAs(host),
	},
	hostHyphen:     {on(isASCIIAlnum, hostLabel)},
	portFirst:      {on(isDigit, port)},
	port:           {on(isDigit, port), hostBeforePath, maybe(slash, url), acceptAs(host)},
	email:          {{lookahead: aHost, action: accept, kind: verbatim}},
	url:            {{lookahead: aURLPath, action: acceptCompound, kind: verbatim}},
	urlPathFirst:   {on(isURLRune, urlPath)},
	urlPath:        {on(isURLRune, urlPath), acceptAs(verbatim)},
	protocolFirst:  {on(slash, protocolSecond)},
	protocolSecond: {on(slash, blankEnd)},

	fileFirst: {on(fileStart, file), on(dot, pathDot), maybe(oneOf("~"), fileTilde)},
	fileTilde: {on(fileStart, file), on(slash, fileFirst)},
	fileDot:   {on(fileStart, file)},
	file:      {on(classOr(fileStart, "-"), file), maybe(dot, fileDot), maybe(slash, fileFirst), acceptAs(verbatim)},
	pathStart: {on(dot, pathDots), on(slash, fileFirst)},
	pathDot:   {on(fileStart, file), on(dot, pathDots), on(slash, fileFirst)},
	pathDots: {
		{lookahead: atEnd, action: accept, kind: verbatim}, maybe(slash, fileFirst), {on: classOr(isSpace, "/"), action: accept, kind: verbatim},
	},

	asciiHyphen: {on(isASCIILetter, asciiHyphenated), on(isLetter, wordHyphenated), on(isDigit, hyphenDigits)},
	asciiHyphenated: {
		on(isASCIILetter, asciiHyphenated), on(continuesWord, wordHyphenated), on(isDigit, numberHyphenated), maybe(hyphen, asciiHyphen), acceptWithParts(word),
	},
	wordHyphen:       {on(isLetter, wordHyphenated), on(isDigit, hyphenDigits)},
	wordHyphenated:   {on(continuesWord, wordHyphenated), on(isDigit, numberHyphenated), maybe(hyphen, wordHyphen), acceptWithParts(word)},
	numberHyphen:     {on(isLetter, numberHyphenated), on(isDigit, hyphenDigits)},
	numberHyphenated: {on(isDigit, numberHyphenated), on(continuesWord, numberHyphenated), maybe(hyphen, numberHyphen), acceptWithParts(verbatim)},
	hyphenDigits:     {on(isDigit, hyphenDigits), on(continuesWord, numberHyphenated)},
	parts:            {on(isLetter, wordPart), maybe(isDigit, digitsPart), maybe(hyphen, partHyphen), {action: restart, to: base}},
	partHyphen:       {{on: isDigit, action: accept, to: parts}, {on: continuesWord, action: accept, to: parts}},
	wordPart:         {on(continuesWord, wordPart), on(isDigit, numberPart), {action: accept, to: parts, kind: word}},
	numberPart:       {on(isDigit, numberPart), on(continuesWord, numberPart), {action: accept, to: parts, kind: verbatim}},
	digitsPart:       {on(isDigit, digitsPart), on(continuesWord, numberPart)},
}
