#!/usr/bin/env bash
# Runs the end-to-end tests of etcd 3.4 against RecoverKV, each in a network namespace with only loopback.
# A test must pass, or be listed in known.tsv. `.ci/full etcd-suite` installs what this needs. Run it as root.
# Usage: specs/etcd-e2e/run.sh PROGRAM [PATTERN]    OUT names a directory for the logs.
set -euo pipefail
export HERE=$(cd "$(dirname "$0")" && pwd) RECOVERKV=$(realpath "$1") OUT=${OUT:-$(mktemp -d)}
export GOPATH=/usr/share/gocode GO111MODULE=off EXPECT_DEBUG=1
export SOURCE=$GOPATH/src/go.etcd.io/etcd E2E_VERSION=$(/usr/bin/etcdctl version | awk 'NR == 1 {print $3}')
mkdir -p "$OUT/bin"
go test -c -vet=off -o "$OUT/bin/e2e.test" go.etcd.io/etcd/tests/e2e
ln -sf "$HERE/etcd" /usr/bin/etcdctl "$OUT/bin"

judge() {
  local test=$1 log=$OUT/$1.log names verdict evidence reason directory
  while IFS=$'\t' read -r names verdict evidence reason; do
    [[ $names == \#* || ! $test =~ ^Test($names)$ ]] || break
  done < "$HERE/known.tsv"
  if [ "$verdict" = cannot-apply ]; then printf '%s\t%s\t%s\n' "$verdict" "$test" "$reason"; return; fi

  # Some tests name the fixtures relative to their directory. The PID namespace ends whatever a test leaves behind.
  directory=$(mktemp -d)
  mkdir -p "$directory/tests/e2e"
  ln -s "$SOURCE/integration" "$directory"
  TMPDIR=$directory timeout -s KILL 100 env -C "$directory/tests/e2e" \
    unshare --net --pid --fork --mount-proc --kill-child sh -c 'ip link set lo up && "$@"; exit' - \
    "$OUT/bin/e2e.test" -test.v -test.run "^$test\$" -test.timeout "$([ "$verdict" = differs ] && echo 30 || echo 90)s" \
    -bin-dir "$OUT/bin" -cert-dir "$SOURCE/integration/fixtures" > "$log" 2>&1 < /dev/null
  rm -rf "$directory"
  if grep -aq -e "--- PASS: $test " "$log"; then
    [ "$verdict" != differs ] && verdict=passed reason= || verdict=FAILED reason="it passes, but is listed"
  elif [ -z "$verdict" ] || ! grep -aqE -e "$evidence" "$log"; then
    verdict=FAILED reason=$log
  fi
  printf '%s\t%s\t%s\n' "$verdict" "$test" "$reason"
}
export -f judge

unshare --net "$OUT/bin/e2e.test" -test.list "${2:-.}" | grep ^Test \
  | xargs -n 1 -P "${JOBS:-2}" bash -c 'judge "$0"' | tee "$OUT/results.tsv"
cut -f 1 "$OUT/results.tsv" | sort | uniq -c | xargs
! grep ^FAILED "$OUT/results.tsv"
