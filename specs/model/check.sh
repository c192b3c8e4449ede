#!/usr/bin/env bash
# Checks the models exhaustively, then checks that each injected bug violates them. Needs spin and gcc.
# Usage: specs/model/check.sh [leases | reads | quorums | EPOCHS UIDS LEARNER [BUG ASSERTION]]    (default: all)
# A search that fails leaves its files, and a trace if there is one. MODEL_TIMEOUT limits each search, in seconds.
set -euo pipefail
work=$(mktemp -d -t recoverkv-model-XXXXXX)
cp "$(dirname "$0")"/*.pml "$work"
cd "$work"

fail() {
  cat pan.out >&2
  echo "not ok - $1; see $work" >&2
  exit 1
}

# The search must violate the given assertion. If none is given, it must be complete and find nothing.
# Arguments: the model, its parameters as "NAME=VALUE ...", the bug, the assertion.
verify() {
  local model=$1 bug=${3:-None} expected=${4:-} optimize=-O2 violated parameter size
  local name="$model ${2:+$2 }BUG=$bug" defines=("-DBUG=$bug")
  for parameter in $2; do defines+=("-D$parameter"); done
  # A bug is found so soon that compiling takes longer than the search.
  [ -z "$expected" ] || optimize=-O0
  spin "${defines[@]}" -a "$model"
  gcc "$optimize" -w -DSAFETY -DNOREDUCE -DNOFAIR -DMEMLIM=4000 -o pan pan.c
  timeout "${MODEL_TIMEOUT:-1200}" ./pan -n -m200000 -w22 > pan.out || fail "$name: pan failed or timed out"
  violated=$(sed -n 's/^pan:1: assertion violated \([A-Za-z]*\).*/\1/p' pan.out)
  if [ "$violated" != "$expected" ]; then
    [ -z "$violated" ] || spin "${defines[@]}" -t -p -g -w "$model" > trace.txt || true
    fail "$name: expected ${expected:-no violation}, got ${violated:-no violation}"
  fi
  # pan exits with 0 even if it has reached its limit of depth or memory.
  if [ -z "$expected" ]; then
    grep -q 'errors: 0$' pan.out || fail "$name: pan reports an error"
    ! grep -qiE 'not completed|too small|MEMLIM|out of memory' pan.out || fail "$name: the search is incomplete"
  fi
  size=$(awk '/states, stored/ { printf "%s states", $1 } /elapsed time/ { printf " in %s s", $4 }' pan.out)
  echo "ok - $name: $size${expected:+, violates $expected}"
}

search() {
  verify protocol.pml "EPOCHS=$1 UIDS=$2 LEARNER=$3" "${@:4}"
}

leases() {
  local bug
  verify leases.pml ""
  for bug in NoWaitForLease MinorityGrantsLease \
    Lease{ForgottenInRestart,FromArrival,NeverEnds,GrantedAfterPromise,ExceedsView,WithoutSequencer}; do
    verify leases.pml "" "$bug" noLease
  done
  for bug in Reach{Lease,WaitSaved}; do
    verify leases.pml "" "$bug" unreached
  done
}

# A search named Reach... injects no bug. It asserts that a situation never occurs, and must be refuted.
reads() {
  local bug
  verify reads.pml EPOCHS=3
  for bug in ConfirmationBeforeRead {HigherPromise,Minority,EarlierRun,OutOfSync}Confirms WritesNotAwaited \
    IndexOfEarlierView ReadIndexUnconfirmed; do
    verify reads.pml EPOCHS=3 "$bug" freshRead
  done
  verify reads.pml EPOCHS=3 KeepAliveUnconfirmed notDeposed
  for bug in Reach{Read,ReadIndex,KeepAlive,LaterRequest,AfterRestart,AfterDeposal,LaterView}; do
    verify reads.pml EPOCHS=2 "$bug" unreached
  done
}

quorums() {
  local bug change
  for change in Members Incarnation; do
    verify quorums.pml "EPOCHS=4 CHANGE=$change"
    verify quorums.pml "EPOCHS=3 CHANGE=$change" ViewNotKnownActive notDeposed
    for bug in Reach{WithoutPreviousMajority,DeposedJointView}; do
      verify quorums.pml "EPOCHS=3 CHANGE=$change" "$bug" unreached
    done
  done
  for bug in PreviousMembersOnly {NonMember,Minority}Confirms; do
    verify quorums.pml "EPOCHS=3 CHANGE=Members" "$bug" notDeposed
  done
  verify quorums.pml "EPOCHS=3 CHANGE=Incarnation" OtherIncarnationConfirms notDeposed
  verify quorums.pml "EPOCHS=4 CHANGE=KnownIncarnation"
  verify quorums.pml "EPOCHS=2 CHANGE=KnownIncarnation" ReachNewMemberAsks unreached
  verify quorums.pml "EPOCHS=4 CHANGE=NoRoster" None oneHistory
}

if [[ "${1:-}" =~ ^(leases|reads|quorums)$ ]]; then
  "$1"
elif [ $# -gt 0 ]; then
  search "$@"
else
  leases
  reads
  quorums
  search 4 2 0
  search 3 1 1
  search 4 0 1

  # The bounds of each are within those of a search above, so the violation is due to the bug.
  search 2 0 0 InSyncCandidatesOnly elected
  search 2 1 0 NoEpochGate sameEntry
  search 2 1 0 VotesForgotten oneView
  search 3 1 0 OrphansKept sameEntry
  search 3 1 0 LateSynchronization sameEntry
  search 3 1 0 ShrinkWithoutMajority sameEntry
  search 3 1 1 OneMajorityOnly sameEntry
  search 3 0 1 OneMajorityOnly newestBase
  search 3 1 1 LearnerVotes sameEntry
fi
rm -rf "$work"
