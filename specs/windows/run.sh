#!/usr/bin/env bash
# Runs the Debug build on .NET for Windows under Wine. It needs root on Debian, and `dotnet test` must have been built.
# Usage: specs/windows/run.sh [PART]...    PART is linux-tour (in PowerShell), tour, commands or specs (default: all).
# The logs are in TestResults/windows.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(realpath "$here/../..")
wine=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/recoverkv/wine-10/wine
# The specs look for the repository above their assembly.
out=$root/TestResults/windows
specs=RecoverKV.Quick.Specs

enter_copy_of_source() {
  mkdir "$work/$1"
  git -C "$root" archive HEAD '*.cs' | tar -x -C "$work/$1"
  cd "$work/$1"
}

part_linux-tour() {
  enter_copy_of_source 'Linux clône' || return
  PATH=$out/program:$PATH timeout 15m dotnet "$out/powershell/unix/pwsh.dll" -NoProfile -File "$here/../tour/run.ps1"
}

part_tour() {
  enter_copy_of_source 'Windows clône' || return
  local command=("$windows" "$out/powershell/win/pwsh.exe" -NoProfile -NonInteractive -File "Z:$here/../tour/run.ps1")
  # Without a terminal, PowerShell under Wine runs nothing and exits with 0.
  SHELL=/bin/bash WINEPATH=Z:$out/program timeout 15m script -qec "stty cols 200 rows 50; ${command[*]@Q}" /dev/null \
    | sed -u 's/\x1b\[[0-9]*C/ /g; s/\x1b\[[0-9;?]*[a-zA-Z]//g; s/\x1b][^\a]*\a//g; s/\r*$//; s/.*\r//' | tee log \
    && grep -q 'ok - the tour passes' log
}

part_commands() { "$here/commands.sh" "$windows" "$out/program/recoverkv.exe"; }

part_specs() {
  cd "$out/specs"
  timeout 30m "$windows" xunit.console.exe $specs.dll -nocolor -noautoreporters -xml ../specs.xml 2>&1 \
    | cat > ../xunit.log
  # After Ctrl-C, the runner still writes the results that it has.
  [ -s ../specs.xml ] && ! grep -qF 'Canceling...' ../xunit.log \
    || { tail -n 40 ../xunit.log; echo "not ok - the specs did not run to their end"; return 1; }
  "$here/verdict.py" ../specs.xml "$out/controls/controls.dll" "$windows"
}

if [ "${1-}" != --isolated ]; then
  [ $# -gt 0 ] || set -- linux-tour tour commands specs
  for part; do declare -F "part_$part" > /dev/null || { echo "unknown part: $part" >&2; exit 2; }; done
  "$here/wine.sh" "${wine%/*}"
  "$root/.ci/build" "$here/controls" --nologo -v quiet
  rm -rf "$out"
  "$here/assemble.py" "$out" "$root/specs/$specs/bin/Debug/net10.0/$specs.dll"
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  status=0
  # Each part has a network without a route, and its processes end with it. One Wine serves one network at a time.
  for part; do
    flock "$wine" unshare --net --uts --pid --fork --kill-child --mount-proc "$here/run.sh" --isolated "$part" "$work" \
      < /dev/null 2>&1 | tee "$out/$part.log" || { echo "not ok - $part"; status=1; }
  done
  exit $status
fi

work=$3 windows=$3/windows
ip link set lo up
hostname localhost
unset RECOVERKV_CONTACT RECOVERKV_SPEC_NATIVE
export RECOVERKV_PROFILE=none POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off
# Linux programs read this variable too, so only the launcher sets it.
printf '#!/bin/bash\nDOTNET_ROOT_X64=%q exec %q "$@"\n' "Z:${out//\//\\}\\dotnet" "$wine" > "$windows"
chmod +x "$windows"
"$wine" server -p 2> "$out/wineserver.log"
trap '"$wine" server -k || true' EXIT
# Wine's services would otherwise inherit the pipes of the first program, and keep them open.
"$wine" cmd /c exit > /dev/null 2>&1
"part_$2" || exit 1
