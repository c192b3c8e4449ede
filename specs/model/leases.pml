/*
 * No read lease runs once a later view exists: R1, R2 and R5 of docs/internals/protocol.md. check.sh runs it.
 *
 * The model covers the step from one view to the next. By induction, the leases of earlier views have ended, and
 * quorums.pml shows that the step needs a majority of this view's members. Node 0 is the sequencer. Leases do not
 * affect each other, so the model follows one holder. Any node is the candidate, at any time: no timeout or hint is
 * trusted. Time passes in ticks, at one rate, and each timer holds the ticks that are left. A message may take any time
 * or be lost.
 *
 * -DBUG  None, a bug of InjectedBugs.cs, or a situation that the search must reach
 */
mtype = { None, NoWaitForLease, LeaseForgottenInRestart, LeaseFromArrival, LeaseNeverEnds, MinorityGrantsLease,
    LeaseGrantedAfterPromise, LeaseExceedsView, LeaseWithoutSequencer, ReachLease, ReachWaitSaved }
#define Bug(name) (BUG == name)

#define NODES 3
#define LEASE 2
#define Max(a, b) ((a) > (b) -> (a) : (b))
#define Min(a, b) ((a) < (b) -> (a) : (b))
#define Less(t)   t = Max(t - 1, 0)
#define Has(set, m) (((set) >> (m)) & 1)
#define IsMajority(set) (2 * (Has(set, 0) + Has(set, 1) + Has(set, 2)) > NODES)
#define when(condition, action) if :: (condition) -> action :: else fi
#define reach(name, condition)  unreached = !(Bug(name) && (condition)); assert(unreached)

byte holder, candidate;
byte promised;          /* a set of nodes */
byte noted[NODES];      /* until the leases end that it has noted or assumes */

/* The holder's request: its duration, what is left of that, and who has granted it. */
byte duration, asked, granted;
byte lease;

/* The candidate. A promise that arrives late only lengthens the wait, so it arrives at once or never. */
byte heard, wait;
bool isCreated;
hidden byte n, noLease, unreached;

proctype member(byte m) {
end: do
    :: d_step {
        duration && (!Has(promised, m) || Bug(LeaseGrantedAfterPromise));
        granted = granted | (1 << m);
        noted[m] = Max(noted[m], duration)
    }
    /* A promise to another candidate, or one that is lost. */
    :: d_step { promised = promised | (1 << m); when(m == holder, lease = 0) }
    /* The sequencer goes by its own list alone. */
    :: d_step {
        promised = promised | (1 << m); heard = heard | (1 << m);
        when(m == holder, lease = 0);
        when(candidate != 0 || m == 0, wait = Max(wait, noted[m]));
        skip
    }
    /* A restart. */
    :: atomic {
        noted[m] = (Bug(LeaseForgottenInRestart) -> 0 : LEASE);
        when(m == holder, lease = 0; duration = 0; asked = 0; granted = 0);
        when(m == candidate, heard = 0; wait = 0)
    }
    od
}

inline ask(time) { d_step { !Has(promised, holder) -> duration = time; asked = duration; granted = 0 } }

init {
    atomic {
        select(holder : 0 .. 1); select(candidate : 0 .. 2);
        run member(0); run member(1); run member(2)
    }
end: do
    :: d_step {
        for (n : 0 .. NODES - 1) { Less(noted[n]) }
        when(!Bug(LeaseNeverEnds), Less(lease));
        Less(asked); Less(wait)
    }
    :: ask(1)
    :: ask(LEASE + Bug(LeaseExceedsView))
    :: d_step {
        (!Has(promised, holder) && (IsMajority(granted) || Bug(MinorityGrantsLease))
            && (Has(granted, 0) || Bug(LeaseWithoutSequencer)));
        lease = Max(lease, (Bug(LeaseFromArrival) -> duration : asked));
        reach(ReachLease, lease)
    }
    :: d_step {
        IsMajority(heard) && Has(heard, candidate) && (!wait || Has(heard, holder) || Bug(NoWaitForLease));
        isCreated = true;
        reach(ReachWaitSaved, wait)
    }
    :: d_step { isCreated -> noLease = !lease; assert(noLease) }
    od
}
