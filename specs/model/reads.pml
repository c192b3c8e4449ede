/*
 * Reads, read indexes and keep-alives that a majority confirms: R5 of docs/internals/protocol.md. check.sh runs it.
 *
 * Node 0 asks, and nodes 1 and 2 are the other members; quorums.pml covers changes of the members. The model follows
 * one call. Other calls appear as the requests that node 0 may send at any time. There are no clocks. A message stays
 * in the network for ever, so it may arrive late, repeatedly or never. A log is represented by its length.
 *
 * -DEPOCHS  the highest epoch; epoch 1 is an active view in which node 0 is in-sync
 * -DBUG     None, a bug, or a situation that the search must reach
 */
mtype = { Read, ReadIndex, KeepAlive,
    None, ConfirmationBeforeRead, HigherPromiseConfirms, MinorityConfirms, EarlierRunConfirms,
    OutOfSyncConfirms, WritesNotAwaited, IndexOfEarlierView, ReadIndexUnconfirmed, KeepAliveUnconfirmed,
    ReachRead, ReachReadIndex, ReachKeepAlive, ReachLaterRequest, ReachAfterRestart, ReachAfterDeposal, ReachLaterView }
#define Bug(name) (BUG == name)

#define REQUESTS 3
#define UIDS     1
#define when(condition, action) if :: (condition) -> action :: else fi
#define require(name, condition) name = (condition); assert(name)
#define reach(name, condition)   require(unreached, !(Bug(name) && (condition)))

byte promised[3] = 1;
byte latest = 1, committed;     /* the latest active view, and the committed uid */

/* Node 0. */
byte epoch = 1, disk, applied;
bool isInSync = true;
byte processRun, number;        /* the number of the latest request of this run */
byte confirmed;                 /* the highest number that a peer has confirmed; with node 0, that is a majority */

/* The network. A reply repeats the fields of its request. */
typedef Request { byte ofRun, ofEpoch, ofNumber; bool hasReply }
Request request[REQUESTS];
byte sent;

/* The call. A ReadIndex is answered by another replica, as soon as that has applied the index. */
mtype call;
byte needed, index;             /* the first request that can confirm it, and the uid that it waits for */
bool isConfirmed;
byte committedBefore, latestBefore;     /* when it arrived; only the assertions depend on them */
hidden byte freshRead, notDeposed, unreached;

#define MayAsk ((isInSync || Bug(OutOfSyncConfirms)) && promised[0] == epoch)
#define Skips  (Bug(MinorityConfirms) || (call == ReadIndex && Bug(ReadIndexUnconfirmed)) \
    || (call == KeepAlive && Bug(KeepAliveUnconfirmed)))

inline arrive(kind) {
    d_step {
        !call;
        call = kind; index = disk; committedBefore = committed; latestBefore = latest;
        needed = (Bug(ConfirmationBeforeRead) && number > confirmed -> number : number + 1)
    }
}
inline endCall() { call = 0; needed = 0; index = 0; isConfirmed = false; committedBefore = 0; latestBefore = 0 }

inline reply(r) {
    d_step {
        (r < sent
            && (promised[1] <= request[r].ofEpoch || promised[2] <= request[r].ofEpoch || Bug(HigherPromiseConfirms)));
        request[r].hasReply = true
    }
}
inline receive(r) {
    d_step {
        (request[r].hasReply && request[r].ofEpoch == epoch && request[r].ofNumber > confirmed
            && (request[r].ofRun == processRun || Bug(EarlierRunConfirms)));
        confirmed = request[r].ofNumber
    }
}

/* Node 0 accepts the latest view. Writes may have been committed without it, so a call that is not confirmed yet takes
   its index again. */
inline accept(inSync) {
    epoch = latest; promised[0] = latest; isInSync = inSync; confirmed = 0;
    when(call && !isConfirmed && !Bug(IndexOfEarlierView), index = disk)
}

#define HasLatest (epoch == latest && isInSync)
inline promise(n) { d_step { promised[n] < EPOCHS -> promised[n]++ } }

active proctype cluster() {
end: do
    :: promise(0) :: promise(1) :: promise(2)
    /* R2: a view becomes active, without node 0 or with it. The donor may have entries that are not committed. */
    :: d_step { promised[1] > latest && promised[2] > latest -> latest++ }
    :: atomic {
        promised[0] > latest && (promised[1] >= promised[0] || promised[2] >= promised[0]);
        latest = promised[0];
        if :: disk = committed :: disk = UIDS fi;
        accept(true)
    }
    /* R2: node 0 learns of a view in which it is not in-sync. */
    :: d_step { epoch < latest && promised[0] <= latest -> disk = applied; accept(false) }

    /* R3, R4: a write waits for node 0 only if that is in-sync in the latest view. */
    :: d_step { promised[0] == epoch && disk < UIDS -> disk++ }
    :: d_step { committed < (HasLatest -> disk : UIDS) -> committed++ }
    :: d_step { applied < committed && applied < disk -> applied++ }

    :: arrive(Read) :: arrive(ReadIndex) :: arrive(KeepAlive)
    :: d_step {
        MayAsk && sent < REQUESTS;
        number++;
        request[sent].ofRun = processRun; request[sent].ofEpoch = epoch; request[sent].ofNumber = number;
        sent++
    }
    :: reply(0) :: reply(1) :: reply(2)
    :: receive(0) :: receive(1) :: receive(2)
    :: d_step {
        call && !isConfirmed && MayAsk && (confirmed >= needed || Skips);
        isConfirmed = true;
        /* Other bugs run without this assertion, so that they are found by a stale read. */
        require(notDeposed, call != KeepAlive || latestBefore <= epoch || !(Bug(None) || Bug(KeepAliveUnconfirmed)));
        reach(ReachLaterRequest, !processRun && !request[needed - 1].hasReply);
        reach(ReachAfterRestart, processRun && sent > number);
        reach(ReachAfterDeposal, latest > epoch);
        reach(ReachLaterView, latestBefore < epoch)
    }
    :: d_step {
        isConfirmed && (call == ReadIndex || applied >= index || Bug(WritesNotAwaited));
        require(freshRead, call == KeepAlive || (call == ReadIndex -> index : applied) >= committedBefore);
        reach(ReachRead, call == Read && committedBefore);
        reach(ReachReadIndex, call == ReadIndex && committedBefore);
        reach(ReachKeepAlive, call == KeepAlive);
        endCall()
    }
    /* Node 0 restarts, and numbers its requests from 1 again. */
    :: d_step { !processRun -> processRun++; number = 0; confirmed = 0; applied = 0; endCall() }
    od
}
