package ratelimit

import "time"

// Receipt is a charge that can grow or be given back. It is safe for concurrent use.
type Receipt struct {
	limiter  *Limiter
	from     Source
	debits   [3]debit  // one for each budget, the global one first; the zero debit if fewer budgets limit the source
	fairness *fairness // nil without a reserve
	kept     bool      // Keep was called; guarded by the mutex of the Limiter
}

// More raises the charge to total, which includes what is charged already. It charges
// the difference to every budget. More ignores a total below the present charge.
//
// If a budget has too little left, More charges nothing and returns a *Refusal, which says
// when a new charge of total would succeed. More may wait a moment for the Counter.
func (r *Receipt) More(total int64) error {
	r.limiter.mu.Lock()
	defer r.limiter.mu.Unlock()
	r.consult(total)
	now := r.limiter.now()
	if err := r.check(total, now); err != nil {
		return err
	}
	r.fairness.record(r.from, r.debits[0].rest(total), now)
	for i := range r.debits {
		r.debits[i].charge(total, now)
	}
	return nil
}

// Check returns the error that More would return, and charges nothing. It does not ask the Counter.
func (r *Receipt) Check(total int64) error {
	r.limiter.mu.Lock()
	defer r.limiter.mu.Unlock()
	return r.check(total, r.limiter.now())
}

func (r *Receipt) check(total int64, now time.Time) error {
	r.fairness.request(r.from, now)
	if r.wait(total, now) == 0 {
		return nil
	}
	retry := r.uncharged()
	return refuse(retry.wait(total, now), now)
}

// uncharged returns a receipt for the same source that has charged nothing.
func (r *Receipt) uncharged() *Receipt {
	empty := &Receipt{limiter: r.limiter, from: r.from, fairness: r.fairness}
	for i, d := range r.debits {
		empty.debits[i] = debit{table: d.table, prefix: d.prefix}
	}
	return empty
}

// GiveBack undoes the charge, less what the budgets have refilled since. Otherwise a
// receipt could be used to save a budget up, and more than the budget and its refill
// could be spent within some time. Only the first call counts.
func (r *Receipt) GiveBack() {
	r.limiter.mu.Lock()
	defer r.limiter.mu.Unlock()
	if r.kept {
		return
	}
	now := r.limiter.now()
	r.fairness.record(r.from, -r.debits[0].units, now)
	for i := range r.debits {
		r.debits[i].giveBack(now)
	}
}

// Keep makes later calls of GiveBack do nothing. It is for a charge that has paid for work.
func (r *Receipt) Keep() {
	r.limiter.mu.Lock()
	defer r.limiter.mu.Unlock()
	r.kept = true
}

// wait returns how long it takes until every budget has enough for total, unless
// other requests spend from them meanwhile.
func (r *Receipt) wait(total int64, now time.Time) (longest time.Duration) {
	for i := range r.debits {
		longest = max(longest, r.debits[i].wait(total, now))
	}
	return max(longest, r.fairness.wait(r.from, r.debits[0].rest(total), now))
}
