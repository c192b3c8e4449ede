/*
 * Whose replies confirm a read (R5 of docs/internals/protocol.md) while members and incarnations change (R2, R11, R15).
 * check.sh runs it. reads.pml models the requests and replies.
 *
 * Promises only rise. A member that replies after a read arrived that it has promised nothing above e had promised
 * nothing above e when the read arrived. It is therefore enough to check in each state who could reply so.
 *
 * Promises and acceptances count however old they are. There is no log and no candidate: any campaign may do what a
 * sequencer's may. A lost message is a step that is not taken. Without data loss, the steps are sorted by epoch, as in
 * protocol.pml. With it, campaigns overlap, because a new incarnation may promise a lower epoch than the old one did.
 *
 * -DEPOCHS  the highest epoch, at most 5; epoch 1 is an active view of nodes 0, 1 and 2
 * -DCHANGE  Members: a joint view adds a node, removes one, or both. Node 3 may also stand for a new incarnation whose
 *             predecessor still runs.
 *           Incarnation: node 2 loses its data and returns as node 3, and a joint view admits it.
 *           NoRoster: the same, but the view is not joint. This violates oneHistory: an overtaken campaign admits
 *             node 3, which then helps to elect on top of a view that was never active.
 *           KnownIncarnation: as NoRoster, but a campaign admits only an incarnation that ran before it began.
 * -DBUG     None, a bug, or a situation that the search must reach
 */
mtype = { Members, Incarnation, NoRoster, KnownIncarnation,
    None, ViewNotKnownActive, PreviousMembersOnly, NonMemberConfirms, OtherIncarnationConfirms, MinorityConfirms,
    ReachWithoutPreviousMajority, ReachDeposedJointView, ReachNewMemberAsks }
#define Bug(name) (BUG == name)
#define HasRoster (CHANGE == Members || CHANGE == Incarnation)

/* A set of nodes is a bit mask. */
#define Only(n)           (1 << (n))
#define Has(set, n)       (((set) >> (n)) & 1)
#define Count(set)        (Has(set, 0) + Has(set, 1) + Has(set, 2) + Has(set, 3))
#define Majority(set, of) (2 * Count((set) & (of)) > Count(of))
#define when(condition, action) if :: (condition) -> action :: else fi
#define require(name, condition) name = (condition); assert(name)
#define reach(name, condition)   require(unreached, !(Bug(name) && (condition)))

typedef View {
    byte voters, base;      /* until it is created: who has promised, and the newest view that they reported */
    byte members, inSync;
    byte previous;          /* R15: the previous members, if the view is joint */
    byte deciders, accepts; /* R2, until it is active: of whom a majority must accept it, and who has */
    byte ancestors;         /* the set of epochs from which its log descends, with its own */
    bool predatesLoss;      /* KnownIncarnation, until it is created: its campaign began before node 3 ran */
    bool isActive
}
View view[EPOCHS + 1];
byte promised[4], accepted[4];
byte running = (CHANGE == Members -> 15 : 7);
byte turn = 2;              /* Members: the epoch whose steps are taken */
byte members, previous, inSync, added, removed;     /* of the view being created; zero between steps */
hidden byte n, e, f, replies, askers, notDeposed, oneHistory, unreached;

#define Counted (Bug(NonMemberConfirms) -> replies \
    : (replies | (Bug(OtherIncarnationConfirms) && Has(replies, 3) -> Only(2) : 0)) & view[e].members)
#define Confirms (Bug(PreviousMembersOnly) && view[e].previous -> Majority(replies, view[e].previous) \
    : 2 * (Count(Counted) + Bug(MinorityConfirms)) > Count(view[e].members))

inline check() {
    for (e : 1 .. EPOCHS) {
        replies = 0; askers = 0;
        for (n : 0 .. 3) {
            /* Node 3 may start after the read arrived, so it counts before it runs. */
            when(Has(running | Only(3), n) && promised[n] <= e,
                replies = replies | Only(n);
                when(accepted[n] == e && Has(view[e].inSync, n) && (view[e].isActive || Bug(ViewNotKnownActive)),
                    askers = askers | Only(n)))
        }
        reach(ReachWithoutPreviousMajority,
            askers && Confirms && view[e].previous && !Majority(replies, view[e].previous));
        reach(ReachNewMemberAsks, Has(askers, 3) && Confirms);
        for (f : e + 1 .. EPOCHS) {
            when(view[f].isActive,
                reach(ReachDeposedJointView, askers && view[e].previous);
                /* No later view has committed anything, and no earlier one anything that this one lacks. */
                require(notDeposed, !(askers && Confirms));
                require(oneHistory, !view[e].isActive || Has(view[f].ancestors, e)))
        }
    }
    skip
}

#define New  view[epoch]
#define Base view[New.base]
#define HasTurn (CHANGE != Members || epoch == turn)

inline promise(x) {
    d_step {
        HasTurn && Has(running, x) && !New.members && promised[x] < epoch;
        promised[x] = epoch;
        when(CHANGE == KnownIncarnation && !Has(running, 3), New.predatesLoss = true);
        New.voters = New.voters | Only(x);
        when(accepted[x] > New.base, New.base = accepted[x]);
        when(Bug(ReachWithoutPreviousMajority), check())
    }
}

/* Only this step can violate notDeposed or oneHistory, because the others only take replies away. */
inline accept(x) {
    d_step {
        HasTurn && Has(running, x) && New.members && promised[x] <= epoch && accepted[x] < epoch;
        promised[x] = epoch; accepted[x] = epoch;
        New.accepts = New.accepts | Only(x);
        when(New.isActive || ((New.inSync & ~New.accepts) == 0 && Majority(New.accepts, New.deciders)),
            New.isActive = true; New.accepts = 0; New.deciders = 0);
        check()
    }
}

/* Campaign.ChooseMembers. Selecting node 4 adds or removes none. */
inline changeMembers() {
    if
    :: CHANGE == Members && !Base.previous ->
        select(added : 0 .. 4); select(removed : 0 .. 4);
        members = (members | (Only(added) & New.voters)) & ~Only(removed)
    :: CHANGE != Members && Has(New.voters, 3) && !New.predatesLoss -> members = (members | Only(3)) & ~Only(2)
    :: true
    fi;
    when(HasRoster && members != Base.members, previous = Base.members);
    added = 0; removed = 0
}

proctype campaign(byte epoch) {
end: do
    :: d_step {
        CHANGE == Members && HasTurn;
        New.voters = 0; New.base = 0; New.accepts = 0; New.deciders = 0; turn++
    }
    :: promise(0) :: promise(1) :: promise(2) :: promise(3)
    :: accept(0) :: accept(1) :: accept(2) :: accept(3)
    :: atomic {
        HasTurn && Majority(New.voters, Base.members);
        if
        :: Base.isActive || !HasRoster -> members = Base.members; changeMembers()
        :: Base.previous && Majority(New.voters, Base.previous) -> members = Base.members; previous = Base.previous
        :: !Base.isActive && !Base.previous -> members = Base.members
        :: else
        fi;
        /* A majority of at most four members leaves out at most one. */
        select(removed : 0 .. 4);
        skip; d_step {
            inSync = New.voters & members & ~Only(removed);
            when(Majority(inSync, members),
                New.members = members; New.previous = previous; New.inSync = inSync;
                New.deciders = (previous -> previous : Base.members);
                New.ancestors = Base.ancestors | Only(epoch);
                New.voters = 0; New.base = 0; New.predatesLoss = false);
            members = 0; previous = 0; inSync = 0; removed = 0
        }
    }
    od
}

init {
    byte i;
    atomic {
        view[1].members = 7; view[1].inSync = 7; view[1].ancestors = Only(1); view[1].isActive = true;
        for (i : 0 .. 2) { promised[i] = 1; accepted[i] = 1 }
        for (i : 2 .. EPOCHS) { run campaign(i) }
    }
    /* R11: node 2 loses its data. */
end: atomic { CHANGE != Members -> running = Only(0) | Only(1) | Only(3); promised[2] = 0; accepted[2] = 0 }
}
