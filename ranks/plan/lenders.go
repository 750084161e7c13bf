package plan

// Lenders decides from which rank an idle one borrows calls of user code. It serves one plan of one stage.
//
// A borrower stays with its lender until that has no call left to begin. So a rank is idle only while its lender reads or
// writes, and it needs at most one message for each lender.
type Lenders struct {
	calls   []int // by rank: those that the plan has left to it, or 0 as soon as all have begun
	workers []int // by rank: how many have joined it
}

// NewLenders takes the number of calls of each rank.
func NewLenders(calls []int) *Lenders {
	return &Lenders{calls: calls, workers: make([]int, len(calls))}
}

// Next returns the lender for an idle rank: the rank with the most calls for each worker. former is
// the rank whose calls have all begun: the previous lender, or at first the idle rank itself. ok is
// false if no rank has calls left.
func (l *Lenders) Next(former int) (lender int, ok bool) {
	l.calls[former] = 0
	for rank, calls := range l.calls {
		if calls*(l.workers[lender]+1) > l.calls[lender]*(l.workers[rank]+1) {
			lender = rank
		}
	}
	l.workers[lender]++
	return lender, l.calls[lender] > 0
}
