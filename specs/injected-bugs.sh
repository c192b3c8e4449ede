#!/usr/bin/env bash
# Builds a copy of RecoverKV.Actors with the injected bugs, and runs the specs or the simulator on it.
# Usage: specs/injected-bugs.sh [BUG]...     checks that these bugs are found (default: all)
#        specs/injected-bugs.sh OPTION...    runs the simulator, as in --trace 1 --bug NoEpochGate
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
configuration=${CONFIGURATION:-Release}
bin=bin/$configuration/net10.0
case ${1-} in -*) project=RecoverKV.Simulation ;; *) project=RecoverKV.Specs ;; esac
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT

"$root/.ci/build" "$root/specs/$project" -c "$configuration" -v quiet >&2
tar -C "$root" -cf - --exclude bin --exclude obj RecoverKV.{sln,Actors,Client} Directory.{Build,Packages}.props \
  global.json hocon packaging | tar -C "$copy" -xf -
dotnet "$root/specs/RecoverKV.Simulation/$bin/RecoverKV.Simulation.dll" --inject "$copy"
"$root/.ci/build" "$copy/RecoverKV.Actors" -c "$configuration" -v quiet -p:RunAnalyzers=false >&2

# The edits change no signature, so the other assemblies need no second build.
cp -R "$root/specs/$project/$bin" "$copy/run"
cp "$copy/RecoverKV.Actors/$bin"/RecoverKV.Actors.{dll,pdb} "$copy/run"

if [ $project = RecoverKV.Simulation ]; then
  dotnet "$copy/run/$project.dll" "$@"
else
  filter=InjectedBugsSpec
  # The pool simulator has its bug in its own model of a node.
  [ $# -gt 0 ] || filter+='|Early_eviction_is_found'
  RECOVERKV_SPEC_BUGS=$* "$root/.ci/specs" "$copy/specs.trx" "$copy/run/$project.dll" --filter "$filter" \
    --logger 'console;verbosity=detailed'
fi
