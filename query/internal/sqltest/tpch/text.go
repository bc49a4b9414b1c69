package tpch

import "strings"

// colors has the words of part names. Each name has five different ones.
var colors = strings.Fields(`amber apricot aqua ash auburn avocado azure bamboo beige bisque black blond blue brass brick bronze brown butter
	caramel carmine cedar charcoal cherry chestnut chocolate cinnamon cobalt copper coral cream crimson cyan denim ebony emerald fern
	flax forest fuchsia ginger gold granite grape gray green hazel honey indigo ivory jade khaki lavender lemon lilac lime linen
	magenta mahogany maize maroon mauve mint mocha moss mustard navy ochre olive onyx orange orchid peach pearl pink plum purple
	red rose ruby rust saffron salmon scarlet sepia silver slate tan teal umber violet white yellow`)

// fillers are what comments are made of. None is part of a phrase that a query searches for.
var fillers = strings.Fields(`a about after again all along among any around as at away back before behind below beside between boxes by
	calm careful carriers carry check close count counters crates deliver depots desks docks down early even every fast final few fresh
	from full goods great harbors heavy idle in into invoices ironic keep large late leave letters light long lots many more most move
	near never next offers often old on once open orders other out over packages pallets parcels past plain prices quick quiet rest
	returns round routes send sheds shelves ship short silent sleep slow small some soon stock stores strong the then thin through
	toward trains trucks under until unusual up wait warehouses with without yards`)

// letters are those of addresses.
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789,. "

func randomElement[T any](g *generator, list []T) T { return list[g.IntN(len(list))] }

// randomInt returns a random integer from low to high.
func (g *generator) randomInt(low, high int) int { return low + g.IntN(high-low+1) }

// words returns a random word of each list.
func (g *generator) words(lists [][]string) string {
	s := make([]string, len(lists))
	for i, list := range lists {
		s[i] = randomElement(g, list)
	}
	return strings.Join(s, " ")
}

// partName returns the name of a part: five colors.
func (g *generator) partName() string {
	s := make([]string, 5)
	for i, at := range g.Perm(len(colors))[:len(s)] {
		s[i] = colors[at]
	}
	return strings.Join(s, " ")
}

// address returns 10 to 40 random characters.
func (g *generator) address() string {
	b := make([]byte, g.randomInt(10, 40))
	for i := range b {
		b[i] = letters[g.IntN(len(letters))]
	}
	return string(b)
}

// comment returns random text of a length between low and high, or longer if necessary to include the words of
// a phrase in their order.
func (g *generator) comment(low, high int, phrase ...string) string {
	n := g.randomInt(low, high)
	b := make([]byte, 0, n+16)
	for _, w := range phrase {
		b = append(append(append(append(b, w...), ' '), randomElement(g, fillers)...), ' ')
	}
	n = max(n, len(b))
	for len(b) < n {
		b = append(append(b, randomElement(g, fillers)...), ' ')
	}
	return string(b[:n])
}
