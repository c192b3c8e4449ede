#!/usr/bin/env bash
# Builds the native program and its symbols, and fails if the compiler's warnings differ from the reviewed ones.
# Usage: packaging/publish.sh DIR [RID [MSBUILD_OPTION]...]    (an empty RID is the platform of this machine)
# The exit code is 3 if there is no C toolchain for the platform.
set -euo pipefail
host=$(cd "$(dirname "$0")/../RecoverKV.Host" && pwd)
out=${1:?usage: packaging/publish.sh DIR [RID [MSBUILD_OPTION]...]}
own=$(dotnet msbuild "$host" -getProperty:NETCoreSdkPortableRuntimeIdentifier)
rid=${2:-$own}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

links() { echo 'int main(void) { return 0; }' | "$@" -x c - -o "$work/test" 2> /dev/null; }
lacks() { echo "Cannot build the native program for $rid: $1" >&2; exit 3; }
case $own/$rid in
  linux-*/"$own")
    { links clang || links gcc; } && type -P objcopy > /dev/null || lacks "install gcc and libc6-dev" ;;
  linux-x64/linux-arm64)
    links clang --target=aarch64-linux-gnu || lacks "install clang, gcc-aarch64-linux-gnu and libc6-dev-arm64-cross" ;;
  *) lacks "build it on Linux, on that platform" ;;
esac

# The compiler warns only when it runs, and MSBuild does not notice a change of the roots.
rm -rf "$host"/{bin,obj}/*/net*/"$rid"/native
DOTNET_CLI_UI_LANGUAGE=en dotnet publish "$host" -r "$rid" -o "$work/program" -p:Native=true "${@:3}" \
  --nologo -v minimal -tl:off > "$work/log" || { grep -v 'warning IL[0-9]' "$work/log" >&2; exit 1; }
"$host/Native/check-warnings.sh" "$work/log"
mkdir -p "$out"
cp -f "$work/program"/* "$out"
