#!/usr/bin/env bash
# Runs power_cuts.py for each file system, side by side. run.sh starts this.
set -euo pipefail
. "$here/guests.sh"
cd "$work"
mkdir program
tar -xzf "$packages"/*-linux-x64.tar.gz -C program --strip-components=1
mkfs.ext4 -q -d program program.img 512M > /dev/null
runs=()
for system in ${FILE_SYSTEMS:-ext4 xfs}; do
  PATH=$work/program/bin:$PATH python3 -B "$here/power_cuts.py" $((${#runs[@]} + 1)) "$system" "${CUTS:-15}" &
  runs+=($!)
done
status=0
for run in "${runs[@]}"; do wait "$run" || status=1; done
exit $status
