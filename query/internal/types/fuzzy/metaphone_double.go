package fuzzy

import (
	"strings"
	"sync"
)

const doubleMetaphoneLength = 4

// doubleMetaphoneTable is Lawrence Philips's Double Metaphone (2000), in the notation of [compileRules].
const doubleMetaphoneTable = `
	^<A>=A ^<E>=A ^<I>=A ^<O>=A ^<U>=A ^<Y>=A ^<G>N= ^<K>N= ^<P>[NS]= ^<W>R= ^<X>=S
	<BB?>=P <FF?>=F <KK?>=K <NN?>=N <QQ?>=K <VV?>=F <c>=S <n>=N

	[^AEIOUY]A<CH>[^IE]|$=K [BM]A<CH>ER=K ^<CA>ESAR=S <CH>IA=K .<CH>AE=K/X
	^<CH>ORE=X ^<CH>ARAC|ARIS|OR|YM|EM=K <CH>=K@germanic OR<CH>ES|ID=K AR<CH>IT=K <CH>[TS]=K
	^|[AOUE]<CH>[LRNMBHFVW]|_=K ^<CH>=X <CH>=K@gaelic <CH>=X/K
	WI<C>Z=K <CZ>=S/X <CCI>A=X
	^M<C>C[EI]=K ^M<CC>=K <CC>HU=K ^A<CC[IEH]>=KS U<CCE>[ES]=KS <CC[IEH]>=X
	<C[CKGQ]>=K <CI>[OEA]=S/X <C[IEY]>=S <C(_[CQG])?>=K

	<DG[IEY]>=J <DG>=TK <D[TD]?>=T

	[^AEIOUY]<GH>=K ^<GH>I=J ^<GH>=K [BHD]..?|[BH]...<GH>= [CGLRT].U<GH>=F I<GH>= <GH>=K
	<GN>=KN@slavic ^#<GN>=KN/N <GN>EY=KN <GN>=N/KN
	<G>LI=K@slavic <GL>I=KL/L
	^<GY>=K/J ^<GE>[SPBLYIR]=K/J ^<GI>[BLNE]=K/J
	^|[^EI]<GE>R=K/J@hardG [^EIRO]<GY>=K/J@hardG
	<G[EIY]>=K@germanic [AO]<GG>I=K@germanic <GE>T=K <GI>ER_=J <G[EIY]>=J/K [AO]<GG>I=J/K <GG?>=K

	^|#<H#>=H

	<J>=H@spanish ^<J>OSE_=H <J>OSE=J/H ^<JJ?>=J/A #<J>[AO]=J@slavic #<J>[AO]=J/H <J>$=J/
	<J>[LTKSNMBZ]= [SKL]<JJ?>= <JJ?>=J

	I<LL>[OA]$=L/ A<LL>E$=L/ A<LL>E=L/@spanishEnding <LL?>=L
	U<MB>$|ER=M <MM?>=M
	<PH>=F <P[PB]?>=P
	<RR?>=R@slavic M[EA]IE<R>$=R IE<R>$=/R <RR?>=R

	[IY]<S>L= ^<S>UGAR=X/S <SH>EIM|OEK|OL[MZ]=S <SH>=X <SI[OA]>=S@slavic <SI[OA]>=S/X ^<S>[MNLW]=S/X <SZ>=S/X
	<SCH>E[RN]=X/SK <SCH>OO|UY|E[DM]=SK ^<SCH>[^AEIOUYW]|$=X/S <SCH>=X <SC[IEY]>=S <SC.?>=SK
	[AO]I<S>$=/S <SS?>=S

	<TIO>N=X <T(IA|CH)>=X <TH>[OA]M=T <TH>=T@germanic <TT>H=T@germanic <TH>=0/T <TT>H=0/T <T[TD]?>=T

	<WR>=R ^<WI[CT]Z>=ATS/FFX ^<W>#=A/F ^<W>H=A #<W>$=/F [EO]<W>SK[IY]=/F <W>=/F@german <WI[CT]Z>=TS/FX
	[AO]U<X>$= <X[CX]?>=KS
	<ZH>=J <ZZ>[OIA]=S/TS [^T]<ZZ?>=S/TS@slavic <ZZ?>=S
`

var doubleMetaphoneRules = sync.OnceValue(func() *ruleSet { return compileRules(doubleMetaphoneTable) })

// DoubleMetaphone returns the codes of two pronunciations of text. Each code has at most four characters.
func DoubleMetaphone(text string) (primary, alternate string) {
	word := foldBytes(text)
	origins := guessOrigins(word)
	extend := func(code, sound string) string {
		return code + sound[:min(len(sound), doubleMetaphoneLength-len(code))]
	}
	for at := 0; at < len(word) && min(len(primary), len(alternate)) < doubleMetaphoneLength; {
		r, n := doubleMetaphoneRules().match(word, at, origins)
		primary = extend(primary, r.primary)
		alternate = extend(alternate, r.alternate)
		at += n
	}
	return primary, alternate
}

// guessOrigins evaluates the conditions that depend on the whole word, which a rule's context cannot see.
func guessOrigins(word string) map[string]bool {
	has := func(test func(string, string) bool, parts ...string) bool {
		for _, part := range parts {
			if test(word, part) {
				return true
			}
		}
		return false
	}
	return map[string]bool{
		"gaelic":        has(strings.HasPrefix, "MC"),
		"german":        has(strings.HasPrefix, "SCH"),
		"germanic":      has(strings.HasPrefix, "SCH", "VAN ", "VON "),
		"hardG":         !has(strings.HasPrefix, "DANGER", "MANGER", "RANGER"),
		"slavic":        has(strings.Contains, "W", "K", "CZ"),
		"spanish":       has(strings.HasPrefix, "SAN "),
		"spanishEnding": has(strings.HasSuffix, "A", "O", "AS", "OS"),
	}
}
