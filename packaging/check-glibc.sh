#!/usr/bin/env bash
# Prints the oldest glibc that runs all files of a directory, or nothing if none of them uses glibc.
# It fails if that is newer than the one that the manual states.
# Usage: packaging/check-glibc.sh DIR
set -euo pipefail
directory=${1:?usage: packaging/check-glibc.sh DIR}
manual=docs/operate/deploy.md
stated=$(sed -nE 's/.*glibc (2\.[0-9]+) or later.*/\1/p' "$(dirname "$0")/../$manual")
[[ $stated =~ ^[0-9.]+$ ]] || { echo "expected \"glibc VERSION or later\" once in $manual" >&2; exit 2; }

# Names such as GLIBC_ABI_DT_RELR exist since 2.36, and sort after all numbers.
newest() { { grep -raohE 'GLIBC_(2\.[0-9]+|ABI_[A-Z0-9_]+)' "$1" || [ $? -eq 1 ]; } | cut -c 7- | sort -V | tail -n 1; }

failed=
for file in "$directory"/*; do
  needed=$(newest "$file")
  [ "$(printf '%s\n' "$needed" "$stated" | sort -V | tail -n 1)" != "$stated" ] || continue
  echo "${file##*/} needs glibc $needed, but $manual states $stated." >&2
  failed=yes
done
[ -z "$failed" ] || { echo "Build the native packages on an older system, such as Debian 12." >&2; exit 1; }
newest "$directory"
