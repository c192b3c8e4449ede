#!/usr/bin/env bash
# Unpacks Wine 10 of Debian 13 into DIR, from the configured Debian mirror, and installs nothing. It takes 1.5 GB.
# Usage: specs/windows/wine.sh DIR
#
#   DIR/wine PROGRAM.exe ARGUMENT...   runs a Windows program. SIGINT is its Ctrl-C. Z:\ is the root directory.
#   DIR/wine server -k                 ends this Wine and its programs. Its server creates their sockets, so end it
#                                      before you use another network namespace.
set -euo pipefail
mkdir -p "${1:?usage: specs/windows/wine.sh DIR}"
cd "$1"
[ ! -e ready ] || exit 0

mkdir -p lists/partial home
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -v security | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=-
  -o "Dir::State::Lists=$PWD/lists" -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
"${apt[@]}" update
"${apt[@]}" download wine64 libwine libz-mingw-w64 patchelf libc6 libunwind8 \
  libgnutls30t64 libnettle8t64 libhogweed6t64 libp11-kit0 libunistring5 libidn2-0 libtasn1-6 libgmp10
for package in *.deb; do dpkg-deb -x "$package" .; done
rm -r lists sources.list ./*.deb
# Wine uses the C library of its own release, and finds its files here.
lib=$PWD/usr/lib/x86_64-linux-gnu
for program in usr/lib/wine/{wine64,wineserver64}; do
  "$lib/ld-linux-x86-64.so.2" --library-path "$lib" usr/bin/patchelf \
    --set-interpreter "$lib/ld-linux-x86-64.so.2" --force-rpath --set-rpath "$lib" "$program"
done
ln -sf wineserver64 usr/lib/wine/wineserver; ln -sfn . usr/share/wine/wine; rm -rf "$lib/wine/i386-windows"
# Wine loads zlib only if it has this mark.
cp usr/x86_64-w64-mingw32/lib/zlib1.dll "$lib/wine/x86_64-windows"
printf 'Wine builtin DLL' | dd of="$lib/wine/x86_64-windows/zlib1.dll" bs=32 seek=2 conv=notrunc,sync status=none
cat >wine <<'LAUNCHER'
#!/bin/bash
here=$(dirname "$(realpath "$0")")
unset TMPDIR DISPLAY
export HOME=$here/home WINEPREFIX=$here/prefix WINESERVER=$here/usr/lib/wine/wineserver WINEDEBUG=${WINEDEBUG--all}
# appwiz.cpl would download Mono and Gecko.
export LC_ALL=C.UTF-8 WINEDLLOVERRIDES="appwiz.cpl,mshtml,winemenubuilder.exe,winedbg.exe=;${WINEDLLOVERRIDES-}"
[ "$1" != server ] || exec "$WINESERVER" "${@:2}"
exec "$here/usr/lib/wine/wine64" "$@"
LAUNCHER
chmod +x wine
WINEDLLOVERRIDES=mscoree= unshare -n ./wine wineboot --init; ./wine server -w
touch ready
