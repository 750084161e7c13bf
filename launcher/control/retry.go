package control

// A block on which user code has failed is tried once by another member:
//
//	first member                 launcher                 second member
//	Called{Failed} ────────────►
//	               ◄── Paired ──          ── Paired ─────►
//	Piece          ◄────────────────────────────────────► Piece          the block, then the outcome
//	Retried        ────────────►          ── Paired{0} ──►
//
// Called{Running} begins the same exchange for a call that still runs, to learn how long it takes elsewhere.

// Called says how a member's own call of user code has ended. A success is reported only if it is the
// first, or follows a failure. A member has one open failure at a time.
type Called struct {
	Member  uint32 `json:"member"`
	Failed  bool   `json:"failed"`
	Running bool   `json:"running"` // it has not ended yet
}

// Paired begins a retry, and ends the member's previous one in the same role.
type Paired struct {
	Member uint32 `json:"member"`
	Retry  uint32 `json:"retry"`  // its ID; 0 if there is none
	Second bool   `json:"second"` // the member computes the block of another one
	Host   string `json:"host"`   // of the second member, for the first one
}

// Piece is for the other member of a retry, which confirms it with an empty Piece.
type Piece struct {
	Member uint32 `json:"member"`
	Retry  uint32 `json:"retry"`
	Body   []byte `json:"body"`
	More   bool   `json:"more"` // the next Piece continues Body
}

// Retried closes a member's open failure.
type Retried struct {
	Member    uint32 `json:"member"`
	Succeeded bool   `json:"succeeded"` // on the second member; for a copy, before the original
	Failure   string `json:"failure"`   // one line about the first attempt
	Successes int    `json:"successes"` // of the member, between its previous failure and this one
}
