#!/usr/bin/env bash
# Compares the warnings in the log of a native build with those in warnings.txt.
# Usage: check-warnings.sh LOG
set -euo pipefail
export LC_ALL=C
list=$(dirname "$0")/warnings.txt

# One line for each code and method. Parameters and the numbers of lambdas are left out.
found() {
  sed -nE -e "s/.*Method '(\[[^]]*\])?([^']*)' will always throw.*/throws \2/p; t" \
    -e 's/.*warning (IL[0-9]+): ([^:]*).*/\1 \2/p; t' -e '/ILC ?:|will always throw/p' "$1" \
    | sed -E 's/\(.*//; s/(__|DisplayClass|\|)[0-9_]+/\1/g' | sort -u
}

difference=$(diff <(grep -vE '^(#|$)' "$list" | sort) <(found "$1")) && exit
sed -n 's/^>/new:/p; s/^</gone:/p' <<< "$difference" >&2
echo "The compiler's warnings differ from $list; see docs/internals/native.md." >&2
exit 1
