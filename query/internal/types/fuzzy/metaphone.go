package fuzzy

import (
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const (
	maxMetaphoneBytes               = 255
	zeroLengthString  sqlstate.Code = "2200F"
)

// metaphoneTable is PostgreSQL's variant of Lawrence Philips's Metaphone (1990), in the notation of [compileRules].
const metaphoneTable = `
	^<AE>=E ^<A>=A ^<E>=E ^<I>=I ^<O>=O ^<U>=U ^<GN>=N ^<KN>=N ^<PN>=N ^<WR>=R ^<WH>=H ^<W[AEIOU]>=W ^<X>=S
	M<B>= <B>=B
	<CI>A=X S<C>[EIY]= <C>[EIY]=S <CH>R=K S<CH>=K <CH>=X <C>=K
	<DG>[EIY]=J <D>=T
	[BDH]..|H...<G>H= <GH>=F <G>N([^A-Z]|$|ED)= <G>[EIY]=J <G>=K
	[CGPST]<H>= <H>[AEIOU]=H
	C<K>= <K>=K
	<P>H=F <P>=P
	<S>I[AO]=X <SH>=X <SCH>W=X <S>=S
	<T>I[AO]=X <TH>=0 <T>=T
	<W>[AEIOU]=W <Y>[AEIOU]=Y
	<F>=F <J>=J <L>=L <M>=M <N>=N <Q>=K <R>=R <V>=F <X>=KS <Z>=S
`

var metaphoneRules = sync.OnceValue(func() *ruleSet { return compileRules(metaphoneTable) })

// Metaphone returns the Metaphone code of text, cut to maxLength bytes.
func Metaphone(text string, maxLength int) (string, error) {
	switch {
	case text == "":
		return "", nil
	case len(text) > maxMetaphoneBytes:
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "argument exceeds the maximum length of %d bytes", maxMetaphoneBytes)
	case maxLength > maxMetaphoneBytes:
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "output exceeds the maximum length of %d bytes", maxMetaphoneBytes)
	case maxLength <= 0:
		return "", sqlstate.New(zeroLengthString, "output cannot be empty string")
	}
	word := strings.TrimLeftFunc(foldBytes(text), func(r rune) bool { return r < 'A' || r > 'Z' })
	var code []byte
	for at := 0; at < len(word); {
		if at > 0 && word[at] == word[at-1] && word[at] != 'C' {
			at++
			continue
		}
		r, n := metaphoneRules().match(word, at, nil)
		code = append(code, r.primary...)
		at += n
	}
	return string(code[:min(len(code), maxLength)]), nil
}
