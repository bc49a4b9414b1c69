// Package budget makes go test fail when an operation does more work than before. Times are noisy, but counts are not, so
// a test can notice a single additional allocation, query or message.
//
// [Measure] counts the allocations and bytes of an operation, and whatever else the caller has counters for. [File.Check]
// compares the counts with a budget file. [File.CheckSizes] also requires equal counts at two sizes of the data, which finds
// work that grows with the data.
//
//	func TestBudgets(t *testing.T) {
//		file := budget.Open(t, "testdata/budgets.txt")
//		file.Check(t, "lookup", budget.Measure(budget.Operation{Run: func() { cache.Get("key") }}))
//	}
//
// The package needs only the standard library.
//
// # The file
//
// go test -budget.update creates or rewrites the file. It keeps comments and the order of lines.
//
//	# build: go1.27 linux/amd64 cgo
//	lookup  allocs       3     2  copies the key, which callers may reuse [3]
//	lookup  bytes       96   112
//	lookup  reads        1     1
//	lookup  reads@large  10   10
//
// The fields are the operation, the counter, the budget, the count of the latest release ("-" if it has none), and an
// optional reason. The rules:
//
//   - A count must equal its budget, and bytes must be within 1% or 16 bytes of theirs. A fall fails too, until the flag
//     has recorded it.
//   - A budget above the release's count needs a reason.
//   - The flag raises a budget only if its line ends in a new reason. It then appends the budget in brackets, so that the
//     same reason cannot cover the next rise.
//   - A counter that ends in @large is a known violation of CheckSizes, and has the budget of the larger size. The flag
//     removes such a line when the counts have become equal, and never adds one. A line that was added by hand is refused
//     if the release had equal counts.
//   - A line that no test has checked fails, and the flag removes it, unless -run, -skip or -short may have omitted
//     subtests.
//
// # Builds
//
// Allocations depend on the compiler and its flags. The comment "# build:" names the build whose allocations the file has.
// Other builds, such as those with -race or -cover, log that, and neither check nor record allocations and bytes. They
// check all other counters. To move the file to another build, delete the comment and use the flag there.
package budget
