#!/usr/bin/env bash
# Checks the models exhaustively, then checks that each injected bug violates them. Needs spin and gcc.
# Usage: specs/model/check.sh [leases | EPOCHS UIDS LEARNER [BUG ASSERTION]]    (default: all searches below)
# A search that fails leaves its files, and a trace if there is one. MODEL_TIMEOUT limits each search, in seconds.
set -euo pipefail
work=$(mktemp -d)
cp "$(dirname "$0")"/*.pml "$work"
model=protocol.pml
cd "$work"

fail() {
  cat pan.out >&2
  echo "not ok - $1; see $work" >&2
  exit 1
}

# Without a bug, the search must be complete and find nothing. With one, it must violate the given assertion.
search() {
  local bug=${4:-None} expected=${5:-} optimize=-O2 violated
  local name="EPOCHS=$1 UIDS=$2 LEARNER=$3 BUG=$bug"
  [ "$model" = protocol.pml ] || name="$model BUG=$bug"
  local defines=("-DEPOCHS=$1" "-DUIDS=$2" "-DLEARNER=$3" "-DBUG=$bug")
  # A bug is found so soon that compiling takes longer than the search.
  [ "$bug" = None ] || optimize=-O0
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
  echo "ok - $name: $(awk '/states, stored/ { print $1 }' pan.out) states${expected:+, violates $expected}"
}

leases() {
  local model=leases.pml bug
  search 0 0 0
  for bug in PromiseUnderLease ShortLeaseNeverEnds ShortLeaseOutlastsGrantor {Short,Long}LeaseNotAwaited; do
    search 0 0 0 "$bug" noLease
  done
}

if [ "${1:-}" = leases ]; then
  leases
elif [ $# -gt 0 ]; then
  search "$@"
else
  leases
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
