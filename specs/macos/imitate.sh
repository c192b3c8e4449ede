#!/usr/bin/env bash
# Runs a command on Linux with the rules of darwin.c. As on macOS, $TMPDIR is behind a symbolic link.
# Usage: specs/macos/imitate.sh COMMAND [ARGUMENT]...    It needs cc.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cc -shared -fPIC -O2 -Wall -o "$work/darwin.so" "$(dirname "$0")/darwin.c"
mkdir -p "$work/private/var/T"
ln -s private/var "$work/var"
# A build process that outlived the command would keep a deleted $TMPDIR.
export MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false
LD_PRELOAD=$work/darwin.so TMPDIR=$work/var/T/ RECOVERKV_SPEC_DARWIN=1 "$@"
