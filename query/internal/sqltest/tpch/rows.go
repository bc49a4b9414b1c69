package tpch

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"time"
)

// MinScale is the minimum scale factor. It has 10 suppliers.
const MinScale = 0.001

// Rows returns the rows of all tables, with the name of the table and the columns as text. A scale below
// MinScale counts as MinScale.
func Rows(scale float64, seed uint64) iter.Seq2[string, []string] {
	of := func(n float64) int { return int(max(scale, MinScale)*n + 0.5) }
	return func(yield func(table string, fields []string) bool) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), yield: yield, suppliers: of(10_000), parts: of(200_000), customers: of(150_000), orders: of(1_500_000)}
		for _, make := range []struct {
			n    int
			make func(i int)
		}{{len(regions), g.emitRegion}, {len(nations), g.emitNation}, {g.suppliers, g.emitSupplier}, {g.parts, g.emitPart}, {g.customers, g.emitCustomer}, {g.orders, g.emitOrder}} {
			for i := range make.n {
				if make.make(i); g.done {
					return
				}
			}
		}
	}
}

// A generator generates random rows.
type generator struct {
	*rand.Rand
	yield func(table string, fields []string) bool
	done  bool // the reader has stopped

	suppliers, parts, customers, orders int // number of rows
}

// emit passes a row to the reader, with its fields as text. It sets g.done when the reader stops, and then drops further
// rows.
func (g *generator) emit(table string, fields ...any) {
	texts := make([]string, len(fields))
	for i, f := range fields {
		switch f := f.(type) {
		case string:
			texts[i] = f
		case int:
			texts[i] = strconv.Itoa(f)
		default:
			texts[i] = fmt.Sprint(f)
		}
	}
	g.done = g.done || !g.yield(table, texts)
}

// A cents is an amount in hundredths.
type cents int

func (c cents) String() string {
	if c < 0 {
		return "-" + (-c).String()
	}
	return fmt.Sprintf("%d.%02d", int(c)/100, int(c)%100)
}

// A day is the number of days since 1992-01-01, the first order date.
type day int

const (
	// lastOrder is 1998-08-02, so that all orders arrive in that year.
	lastOrder day = 2405
	// today is 1995-06-17. Items with a later ship or receipt date are not shipped or received yet.
	today day = 1263
)

func (d day) String() string {
	return time.Date(1992, 1, 1+int(d), 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}

func (g *generator) emitRegion(i int) { g.emit("region", i, regions[i], g.comment(31, 115)) }

func (g *generator) emitNation(i int) {
	g.emit("nation", i, nations[i].name, nations[i].region, g.comment(31, 114))
}

// phone returns a phone number with the country code of a nation.
func (g *generator) phone(nation int) string {
	return fmt.Sprintf("%d-%d-%d-%d", nation+10, g.randomInt(100, 999), g.randomInt(100, 999), g.randomInt(1000, 9999))
}

// balance returns a random account balance.
func (g *generator) balance() cents { return cents(g.randomInt(-999_99, 9999_99)) }

// emitSupplier emits the row of supplier i+1. In every 2,000, one comment has a complaint and one a recommendation.
func (g *generator) emitSupplier(i int) {
	var phrase []string
	switch i % 2_000 { // customers complain about one, and recommend another
	case 4:
		phrase = []string{"Customer", "Complaints"}
	case 8:
		phrase = []string{"Customer", "Recommends"}
	}
	nation := g.IntN(len(nations))
	g.emit("supplier", i+1, fmt.Sprintf("Supplier#%09d", i+1), g.address(), nation, g.phone(nation), g.balance(), g.comment(25, 100, phrase...))
}

// retailPrice returns the retail price of a part.
func retailPrice(part int) cents { return cents(900_00 + part/10%20_001 + part%1_000*100) }

// supplierOf returns one of the four suppliers of a part.
func (g *generator) supplierOf(part, i int) int {
	// The distance between two of them is 1/4 to 1/3 of all suppliers, so all four differ.
	quarter, third := g.suppliers/4, (g.suppliers+2)/3
	return (part+i*(quarter+part/g.suppliers%max(third-quarter, 1)))%g.suppliers + 1
}

// emitPart emits part i+1 and its four rows of partsupp.
func (g *generator) emitPart(i int) {
	part, maker := i+1, g.randomInt(1, 5)
	g.emit("part", part, g.partName(), fmt.Sprintf("Manufacturer#%d", maker), fmt.Sprintf("Brand#%d%d", maker, g.randomInt(1, 5)),
		g.words(types), g.randomInt(1, 50), g.words(containers), retailPrice(part), g.comment(5, 22))
	for i := range 4 {
		g.emit("partsupp", part, g.supplierOf(part, i), g.randomInt(1, 9999), cents(g.randomInt(1_00, 1000_00)), g.comment(49, 198))
	}
}

func (g *generator) emitCustomer(i int) {
	nation := g.IntN(len(nations))
	g.emit("customer", i+1, fmt.Sprintf("Customer#%09d", i+1), g.address(), nation, g.phone(nation), g.balance(), randomElement(g, segments), g.comment(29, 116))
}

// emitOrder emits the line items of order i, and then the order.
func (g *generator) emitOrder(i int) {
	order := i/8*32 + i%8 + 1 // 8 of 32 consecutive numbers are used
	customer := g.randomInt(1, g.customers)
	for customer%3 == 0 { // a third of the customers never order
		customer = g.randomInt(1, g.customers)
	}
	date := day(g.randomInt(0, int(lastOrder)))
	lines, shipped, total := g.randomInt(1, 7), 0, cents(0)
	for line := range lines {
		cost, gone := g.emitLineItem(order, line+1, date)
		if total += cost; gone {
			shipped++
		}
	}
	state := "P"
	switch shipped {
	case 0:
		state = "O"
	case lines:
		state = "F"
	}
	var phrase []string
	if g.IntN(100) == 0 {
		phrase = []string{"special", "requests"}
	}
	g.emit("orders", order, customer, state, total, date, randomElement(g, priorities), fmt.Sprintf("Clerk#%09d", g.randomInt(1, g.orders/1_500+1)), 0, g.comment(19, 78, phrase...))
}

// emitLineItem emits a line item, and returns its price with discount and tax, and whether it was shipped.
func (g *generator) emitLineItem(order, line int, ordered day) (cost cents, shipped bool) {
	part, quantity, discount, tax := g.randomInt(1, g.parts), g.randomInt(1, 50), g.randomInt(0, 10), g.randomInt(0, 8)
	value := retailPrice(part) * cents(quantity)
	ship := ordered + day(g.randomInt(1, 121))
	arrive := ship + day(g.randomInt(1, 30))
	returned, state := "N", "F"
	if arrive <= today {
		returned = randomElement(g, []string{"A", "R"})
	}
	if ship > today {
		state = "O"
	}
	g.emit("lineitem", order, line, part, g.supplierOf(part, g.IntN(4)), quantity, value, cents(discount), cents(tax), returned, state,
		ship, ordered+day(g.randomInt(30, 90)), arrive, randomElement(g, instructions), randomElement(g, modes), g.comment(10, 43))
	return value * cents(100-discount) / 100 * cents(100+tax) / 100, ship <= today
}
