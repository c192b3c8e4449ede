/*
 * Promises, views, the in-sync set and joint views: R1 to R4, R7, R8 and R15 of docs/internals/protocol.md.
 * check.sh runs it. The assertions are:
 *
 * sameEntry   Committed entries never differ.
 * oneView     An epoch has at most one view.
 * newestBase  No view builds on one older than the latest active view. It is checked only with an empty log.
 * elected     After the faults, a connected majority can elect within two rounds. This covers neither competing
 *             candidates nor partly connected nodes.
 *
 * The model leaves out time, the first view, data loss, checkpoints, the trimming of the epoch history, observers,
 * additions to the roster, and the replicas' knowledge of the committed uid.
 *
 * There are no channels. A step is the effect of a message on the disk of its receiver, and no step has to happen.
 * A lost message, and a crash before the write, are both a step that is not taken.
 *
 * Campaigns run one at a time, in the order of their epochs. A replica never returns to a lower epoch, so the steps of
 * overlapping campaigns can be sorted by epoch without changing what any replica sees. Older views and their batches
 * can still arrive at any time.
 *
 * -DEPOCHS   the highest epoch before the faults stop, at most 5; epoch 1 is the initial view
 * -DUIDS     the length of the log: 0, 1 or 2
 * -DLEARNER  1 adds a fourth node as a learner, a roster, and changes of the members
 * -DBUG      None, or one of these bugs of InjectedBugs.cs
 */
mtype = { None, InSyncCandidatesOnly, NoEpochGate, VotesForgotten, OrphansKept, LateSynchronization,
    ShrinkWithoutMajority, OneMajorityOnly, LearnerVotes }
#define Bug(name) (BUG == name)
/* Marks a step that other bugs run without, so that they are found by the harm that they do to the log. */
#define Checks(name) (Bug(None) || Bug(name))

#define NODES       (3 + LEARNER)
#define FINAL       (EPOCHS + 1)    /* the epoch of the election after the faults */
#define eachNode(n) for (n : 0 .. NODES - 1)
#define eachUid(u)  for (u : 0 .. UIDS - 1)

/* A set of nodes is a bit mask. */
#define Only(n)           (1 << (n))
#define Has(set, n)       (((set) >> (n)) & 1)
#define Count(set)        (Has(set, 0) + Has(set, 1) + Has(set, 2) + Has(set, 3))
#define Majority(set, of) (2 * Count((set) & (of)) > Count(of))

/* An entry is represented by the epoch that wrote it, and a gap by 0. Uids count from 0. */
typedef View {
    byte members, inSync;
    byte previous;          /* R15: the previous members, if the view is joint */
    byte listed, basedOn;   /* R15: the roster, and the epoch on which its latest change was based */
    byte sequencer;         /* R15: as a set, which is empty without a roster or once it has promised a higher epoch */
    byte inherited;         /* R2: the number of entries that the donor had */
    byte history[2];        /* R2: the entry that belongs at each uid */
    bool isActive
}
typedef Disk { byte promised, accepted, log[2] }

View view[FINAL + 1];       /* by epoch */
Disk node[NODES];
byte committed[2];          /* what was first committed at each uid; only the assertion depends on it */
byte top, lastActive;       /* the highest epoch so far; that of the latest active view, kept only if UIDS is 0 */
byte everMember;            /* the nodes that have been a member of any view */

/* The campaign in progress. All of this is zero between steps. */
byte candidate, voters, base, members, donor, target, ready, i, j;
bool knowsActive;           /* the candidate knows that its accepted view was active (Leadership.WasActive) */
byte group, shown[NODES];   /* after the faults: the connected nodes, and Election._shown of each */

hidden byte n, m, u, e, set, round, reach, sameEntry, oneView, newestBase, elected;   /* used within one d_step */

#define Own(n)        view[node[n].accepted]
#define Contiguous(n) (node[n].log[0] == 0 -> 0 : (node[n].log[1] == 0 -> 1 : 2))
#define Newest(n)     (shown[n] > node[n].accepted -> shown[n] : node[n].accepted)
#define when(condition, action) if :: (condition) -> action :: else fi
#define require(name, condition) name = (condition); assert(name)
/* The action may be lost, unless the faults have stopped. */
#define maybe(condition, action) if :: (condition) -> action :: !(condition) || !group fi

/* R1: messages below the promised epoch are refused (MessageDispatcher). */
#define Gate(n, e) (Bug(NoEpochGate) || (e) >= node[n].promised)
/* R15: a joint view needs a majority of the previous members too. */
#define PreviousAgree(set, v) (Bug(OneMajorityOnly) || !view[v].previous || Majority(set, view[v].previous))
#define Learners(v)           (view[v].listed & ~view[v].members & ~view[v].previous)
#define Votes(set, v)         Count((set) & (view[v].members | (Bug(LearnerVotes) -> Learners(v) : 0)))
#define Enough(count, of)     (2 * (count) > Count(of) || (Bug(ShrinkWithoutMajority) && knowsActive))
/* R2: any member of its accepted view, or of a newer one that it was shown, is a candidate (Election.IsCandidate). */
#define IsCandidate(n) Has((Bug(InSyncCandidatesOnly) -> Own(n).inSync : Own(n).members | view[Newest(n)].members), n)
#define Carries(v)     (Has(view[v].members, candidate) && Enough(Votes(voters, v), view[v].members) \
    && PreviousAgree(voters, v))

/* R7: an orphan is an entry that is not among the first `length` entries of view v. */
#define IsOrphan(x, u, v, length) (!Bug(OrphansKept) && (u >= length || node[x].log[u] != view[v].history[u]))
inline dropOrphans(x, v) { eachUid(u) { when(IsOrphan(x, u, v, view[v].inherited), node[x].log[u] = 0) } }

/* R2, R4: view v becomes active, and commits, as soon as the acknowledgements could allow it.
   Every in-sync member must hold the entry that was first committed at that uid. */
inline acknowledge(v) {
    set = 0;
    eachNode(m) { when(node[m].accepted == v && Gate(m, v), set = set | Only(m)) }
    if
    :: (view[v].inSync & ~set) == 0 ->
        when((view[v].previous -> PreviousAgree(set, v) : Majority(set, view[v].members)),
            view[v].isActive = true; when(UIDS == 0 && v > lastActive, lastActive = v));
        eachUid(u) {
            set = 0;
            eachNode(m) { when(Contiguous(m) > u, set = set | Only(m)) }
            eachNode(m) {
                when(view[v].isActive && (view[v].inSync & ~set) == 0 && Has(view[v].inSync, m),
                    when(!committed[u], committed[u] = node[m].log[u]);
                    require(sameEntry, node[m].log[u] == committed[u]))
            }
        }
    :: else
    fi
}

/* R2: accepting a view. One that has the replica in-sync relies on its promise and its log (Voter.MayAccept). */
#define MayAccept(x, v) (view[v].inSync && (v) > node[x].accepted && Gate(x, v) \
    && (!Has(view[v].inSync, x) || (node[x].promised >= (v) && Contiguous(x) >= view[v].inherited)))
inline accept(x, v) {
    dropOrphans(x, v);
    node[x].accepted = v;
    node[x].promised = v;
    acknowledge(v)
}

/* R1, R2, R15: the voters promise, and the candidate chooses the base view, the members and the donor
   (Campaign.ChooseDonor). If the promises do not suffice, members stays empty. */
inline collectPromises() {
    base = 0; members = 0; target = 0; donor = NODES;
    eachNode(n) {
        when(Has(voters, n), node[n].promised = top; when(node[n].accepted > base, base = node[n].accepted))
    }
    eachNode(n) {
        when(Has(voters & view[base].inSync, n) && (donor == NODES || Contiguous(n) > target),
            donor = n; target = Contiguous(n))
    }
    knowsActive = (knowsActive && base == node[candidate].accepted);
    when(Enough(Votes(voters, base), view[base].members) && (knowsActive || PreviousAgree(voters, base))
            && Has(view[base].members, candidate) && donor < NODES,
        members = view[base].members)
}

/* R2: after a failed campaign, the donor may be one with a shorter log (Campaign.SelectDonor). The model allows any. */
inline passOverDonors() {
    select(i : 0 .. NODES - 1);
    when(Has(voters & view[base].inSync, i), donor = i; target = Contiguous(i))
}

/* R15: the sequencer of an active view that is not joint may promote the learner, remove another member, or do both.
   A majority of the new members must have promised, the learner among them. */
inline changeMembers() {
    maybe(Learners(base) & voters, members = members | Learners(base));
    if
    :: true
    :: select(i : 0 .. 3);      /* By symmetry, it is node 2 that leaves in the first campaign. */
        when(i != candidate && (top > 2 || i == 2), members = members & ~Only(i))
    fi;
    when(!Majority(voters, members), members = view[base].members)
}

/* R2, R6, R7: the members that promised drop their orphans and fetch the donor's log. R8: any of those that finish
   may be left out of the next in-sync set. */
inline synchronize() {
    ready = 0;
    eachNode(i) {
        maybe(Has(voters & members, i),
            eachUid(j) {
                when(IsOrphan(i, j, base, target), node[i].log[j] = 0);
                maybe(j < target && !node[i].log[j] && node[donor].log[j] == view[base].history[j],
                    node[i].log[j] = node[donor].log[j])
            }
            maybe(Contiguous(i) == target, ready = ready | Only(i)))
    }
}

/* R2, R15: Campaign.CreateView and ChooseMembers. A learner becomes a member only together with being in-sync. */
inline createView() {
    if
    :: Has(ready, candidate) && Enough(Count(ready), members) && (members & ~view[base].members & ~ready) == 0 ->
        require(oneView, !view[top].members);       /* An epoch has at most one view. */
        require(newestBase, base >= lastActive);    /* No active view is passed over. */
        view[top].members = members;
        view[top].inSync = ready;
        view[top].sequencer = LEARNER * Only(candidate);
        view[top].inherited = target;
        eachUid(u) { view[top].history[u] = (u < target -> view[base].history[u] : top) }
        view[top].previous = view[base].previous;
        view[top].listed = view[base].listed;
        view[top].basedOn = view[base].basedOn;
        when(knowsActive, view[top].previous = 0; view[top].listed = view[base].members | Learners(base));
        when(members != view[base].members, view[top].previous = view[base].members; view[top].basedOn = base);
        everMember = everMember | members
    :: else
    fi
}

/* Bookkeeping: equivalent states are stored once. An older view that no replica holds can only be shown; a run in
   which it is accepted is also found with that step before the next campaign. */
inline forgetView(v) {
    view[v].inSync = 0; view[v].sequencer = 0; view[v].isActive = false;
    view[v].inherited = 0; view[v].history[0] = 0; view[v].history[1] = 0
}
inline tidy() {
    candidate = 0; voters = 0; base = 0; members = 0; donor = 0; target = 0; ready = 0; i = 0; j = 0;
    knowsActive = false;
    for (e : 1 .. top) {
        set = 0;
        eachNode(n) {
            when(node[n].accepted == e, set = 1);
            when(node[n].promised > e, view[e].sequencer = view[e].sequencer & ~Only(n))
        }
        when(!set && e < top, forgetView(e); when(!LEARNER, view[e].members = 0; view[e].listed = 0))
    }
    skip
}

/* All runs end in one state, which is all zero. */
inline reset() {
    for (e : 1 .. FINAL) {
        forgetView(e); view[e].members = 0; view[e].previous = 0; view[e].listed = 0; view[e].basedOn = 0
    }
    eachNode(n) { node[n].promised = 0; node[n].accepted = 0; node[n].log[0] = 0; node[n].log[1] = 0; shown[n] = 0 }
    committed[0] = 0; committed[1] = 0; top = 0; lastActive = 0; everMember = 0; group = 0;
    tidy()
}

/* After the faults: the group's nodes ask each other for views, and each gets its turn to canvass and campaign. */
#define IsQuorum(v) (Majority(group, view[v].members) && (!view[v].previous || Majority(group, view[v].previous)))
inline elect() {
    top = FINAL;
    for (round : 1 .. 2) {
        when(view[FINAL].isActive, break);
        /* R15: ViewRelay. A view below the promise is only noted (Election.OnOutdatedView), and its own sequencer
           does not accept a relayed view. */
        eachNode(i) { eachNode(j) {
            e = node[j].accepted;
            if
            :: LEARNER && e > node[i].accepted && Has(group & Own(i).listed, i) && Has(group & Own(i).listed, j) ->
                when(e < node[i].promised && e > Newest(i), shown[i] = e);
                when(MayAccept(i, e) && !Has(view[e].sequencer, i), accept(i, e))
            :: else
            fi
        } }
        eachNode(candidate) {
            if
            :: !view[FINAL].isActive && Has(group, candidate) && IsCandidate(candidate) ->
                /* R1, R15: the canvass. A replica with a newer view refuses a candidate that is not its member, or
                   that does not know the view on which the latest change was based (Voter.OnCanvass). */
                e = Newest(candidate);
                reach = group & (Own(candidate).listed | view[e].listed);
                voters = 0;
                eachNode(n) {
                    when(Has(reach, n) && (!LEARNER || e > node[n].accepted
                            || (e >= Own(n).basedOn && Has(Own(n).members, candidate))),
                        voters = voters | Only(n))
                }
                when(Carries(e) || Carries(node[candidate].accepted),
                    voters = reach; collectPromises(); synchronize(); createView();
                    eachNode(i) { when(Has(reach, i) && MayAccept(i, FINAL), accept(i, FINAL)) })
            :: else
            fi
        }
    }
    require(elected, view[FINAL].isActive)
}

/* R2: a view arrives, from its sequencer or relayed. */
inline receiveView(v) { d_step { v <= top && MayAccept(_pid, v) -> accept(_pid, v); tidy() } }

/* R3, R6: an entry arrives in a batch of an active view, or a committed one fills a gap. */
inline receiveEntry(x) {
    d_step {
        (x < UIDS && Gate(_pid, node[_pid].accepted) && !node[_pid].log[x]
            && (Own(_pid).isActive || committed[x] == Own(_pid).history[x]));
        node[_pid].log[x] = Own(_pid).history[x];
        acknowledge(node[_pid].accepted)
    }
}

/* The canvass is left out here, because it only prevents campaigns. By symmetry, node 1 is not the first candidate. */
#define MayCampaign(n) (Has(everMember, n) && (!Bug(InSyncCandidatesOnly) || IsCandidate(n)) && (top > 1 || n != 1))

/* A d_step that follows a loop has `skip` before it, because Spin allows no jump into one. */
active [NODES] proctype replica() {
end: do
    :: atomic { /* R1, R2: a campaign, for a new epoch or as the rival of the latest view. It may stop anywhere. */
        if
        :: MayCampaign(_pid) && top < EPOCHS -> top++
        :: MayCampaign(_pid) && node[_pid].promised < top && view[top].members && Checks(VotesForgotten)
        fi;
        candidate = _pid;
        voters = Only(_pid);
        eachNode(i) { maybe(i != _pid && node[i].promised < top, voters = voters | Only(i)) }
        maybe(Own(_pid).isActive && (LEARNER || Bug(ShrinkWithoutMajority)), knowsActive = true);
        skip; d_step { collectPromises() }
        when(members && knowsActive && Has(view[base].sequencer, _pid) && !view[base].previous, changeMembers());
        when(members, passOverDonors(); synchronize(); skip; d_step { createView() });
        skip; d_step { tidy() }
    }
    /* R1: a promise that is lost, comes too late, or goes to a rival that gets no further. */
    :: d_step { node[_pid].promised < top -> node[_pid].promised = top; tidy() }
    :: receiveView(2) :: receiveView(3) :: receiveView(4) :: receiveView(5)
    :: receiveEntry(0) :: receiveEntry(1)
    /* A crash changes nothing on disk, unless the promise was never written. */
    :: d_step { Bug(VotesForgotten) -> node[_pid].promised = node[_pid].accepted }
    /* A duplicate request to synchronize is ignored once the view is accepted. */
    :: d_step {
        Bug(LateSynchronization) && node[_pid].accepted > 1 && Gate(_pid, node[_pid].accepted);
        dropOrphans(_pid, node[_pid].accepted); skip
    }
    od
}

init {
    /* Nodes 0, 1 and 2 are the members of an active view, and node 0 is its sequencer. */
    atomic {
        if :: view[1].inSync = 7 :: !LEARNER -> view[1].inSync = 3 fi;
        view[1].members = 7; view[1].listed = Only(NODES) - 1; view[1].isActive = true;
        view[1].sequencer = LEARNER * Only(0);
        eachUid(i) { view[1].history[i] = 1 }
        eachNode(i) { node[i].promised = 1; node[i].accepted = 1 }
        top = 1; lastActive = 1; everMember = 7; i = 0
    }
    /* At any moment, the faults may stop for a group that has the majorities of its newest view. */
end: do
    :: atomic {
        top > 0 && Checks(InSyncCandidatesOnly);
        select(group : 3 .. Only(NODES) - 1);
        skip; d_step { eachNode(n) { when(Has(group, n) && node[n].accepted > base, base = node[n].accepted) } skip }
        if
        :: IsQuorum(base) ->
            /* Its nodes may have been shown any view below their promises. */
            eachNode(i) {
                j = node[i].accepted + 1;
                do
                :: LEARNER && Has(group, i) && j < node[i].promised ->
                    if :: view[j].members -> shown[i] = j; break :: j++ fi
                :: else -> break
                od
            }
            skip; d_step { elect(); reset() }
        :: else -> group = 0; base = 0
        fi
    }
    od
}
