/*
 * Read leases against the first commit of the next view: R1, R5 and R8 of docs/internals/protocol.md. check.sh runs it.
 *
 * Node 0 is the sequencer. Node 1 asks for short leases, and node 2 does too or takes long ones from heartbeats. Time
 * passes in ticks, at one rate, and each timer holds the ticks that are left. A message may take any time or be lost.
 * A view that rests (R18) is one in which no round begins.
 *
 * -DBUG  None, or one of these bugs of InjectedBugs.cs
 */
mtype = { None, PromiseUnderLease, ShortLeaseNeverEnds, ShortLeaseOutlastsGrantor, ShortLeaseNotAwaited,
    LongLeaseNotAwaited }
#define Bug(name) (BUG == name)

#define LEASE 3
#define SHORT 2
#define Max(a, b) ((a) > (b) -> (a) : (b))
#define Min(a, b) ((a) < (b) -> (a) : (b))
#define Less(t)   t = Max(t - 1, 0)

byte bound[3];      /* until it may promise an epoch to another candidate than the sequencer */
byte lease[3];      /* until its read lease ends */
byte record[3];     /* the same, as the sequencer's node has recorded it */
byte round;         /* what is left of a lease that counts from the start of the open round */
byte asked[3];      /* what is left of a lease that counts from the follower's request or reading */
byte reply[3];      /* the same for the grant on its way */
bool promised[3], isLong[3];
bool continues;     /* the sequencer is the candidate, in the same tenure */
hidden byte n, noLease;

#define Awaited(f) (!continues || promised[f] || !record[f] \
    || (isLong[f] -> Bug(LongLeaseNotAwaited) : Bug(ShortLeaseNotAwaited)))

proctype follower(byte f) {
end: do
    /* It acknowledges the round, which then has a majority. */
    :: d_step { round && !promised[f] && !promised[0] -> bound[f] = LEASE; lease[0] = Max(lease[0], round) }
    :: d_step { !promised[f] -> asked[f] = (isLong[f] -> LEASE : SHORT) }
    /* A reading is echoed after a later round, so a long lease also ends before the sequencer's own. */
    :: d_step {
        asked[f] && lease[0];
        reply[f] = (Bug(ShortLeaseOutlastsGrantor) && !isLong[f] -> asked[f] : Min(asked[f], lease[0]));
        record[f] = Max(record[f], reply[f]);
        asked[f] = 0
    }
    :: d_step { reply[f] && !promised[f] -> lease[f] = Max(lease[f], reply[f]); reply[f] = 0 }
    :: d_step { continues || !bound[f] || Bug(PromiseUnderLease) -> promised[f] = true; lease[f] = 0 }
    od
}

init {
    atomic { if :: isLong[2] = true :: skip fi; run follower(1); run follower(2) }
end: do
    :: d_step {
        Less(round);
        for (n : 0 .. 2) {
            Less(bound[n]); Less(record[n]); Less(asked[n]); Less(reply[n]);
            if :: Bug(ShortLeaseNeverEnds) && n == 1 :: else -> Less(lease[n]) fi
        }
        skip
    }
    :: d_step { !promised[0] -> round = LEASE; bound[0] = LEASE }
    :: d_step { !promised[0] && !promised[1] && !promised[2] -> continues = true; promised[0] = true; lease[0] = 0 }
    /* Its tenure has ended, with the record of its grants, so it waits like any other voter. */
    :: d_step { !continues && !bound[0] -> promised[0] = true; lease[0] = 0 }
    /* The next view commits. */
    :: d_step {
        promised[0] + promised[1] + promised[2] >= 2 && Awaited(1) && Awaited(2);
        noLease = !lease[0] && !lease[1] && !lease[2];
        assert(noLease)
    }
    od
}
