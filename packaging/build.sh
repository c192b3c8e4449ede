#!/usr/bin/env bash
# Builds the release packages into one directory.
# Usage: packaging/build.sh [--managed] [DIR] [RID]    (defaults: artifacts, and the platform of this machine)
# They hold the native program. With --managed, or without a C toolchain, they hold the managed one.
# RUNTIME_PATCH names the .NET runtime of the native program, as its bill of materials does. The default is the newest.
set -euo pipefail
kind=native
if [ "${1-}" = --managed ]; then kind=managed; shift; fi
[[ $# -le 2 && ${1-} != -* && ${2-} != -* ]] || { echo "usage: $0 [--managed] [DIR] [RID]" >&2; exit 2; }
export LC_ALL=C
root=$(cd "$(dirname "$0")/.." && pwd)
mkdir -p "${1:-$root/artifacts}"
out=$(cd "${1:-$root/artifacts}" && pwd)
cd "$root"

property() { dotnet msbuild RecoverKV.Host "-getProperty:$1"; }
version=$(property Version)
rid=${2:-$(property NETCoreSdkPortableRuntimeIdentifier)}
if [[ $rid == linux-* ]]; then
  linux=$rid
elif [ -n "${2-}" ]; then
  linux=linux-${rid##*-}
  echo "Only the tool is built for $rid. The tarball is for $linux." >&2
else
  echo "The tarball is for Linux, and this machine is $rid. Name the platform: $0 artifacts linux-x64" >&2
  echo "To pack only the libraries and the tool, run: dotnet pack -o artifacts" >&2
  exit 2
fi
# A build from a source archive has no commit to name, and no paths to hide.
release=(-c Release --nologo -v quiet)
if git rev-parse --verify --quiet HEAD > /dev/null 2>&1; then
  release+=(-p:ContinuousIntegrationBuild=true)
  # NuGet, tar and dpkg-deb give every file this time, so that two builds of a commit have the same checksums.
  export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
fi

for library in RecoverKV.{Client,Client.{Akka{,.Management},Extensions,DataProtection,DistributedLock},Actors,Server}; do
  echo "Packing $library"
  dotnet pack $library "${release[@]}" -o "$out"
done

name=recoverkv-$version-$linux
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
rm -f "$out/$name.dbg.gz"
if [ $kind = native ]; then
  patch=${RUNTIME_PATCH:-$(packaging/newest-runtime.sh "$linux")}
  native=(-p:Native=true "-p:RuntimePatch=$patch")
  echo "Compiling the native program with .NET $patch, which takes several minutes"
  packaging/publish.sh "$stage/$name/bin" "$linux" "${release[@]}" "${native[@]}" \
    || { [ $? -eq 3 ] || exit 1; kind=managed; }
fi
if [ $kind = native ]; then
  gzip -n < "$stage/$name/bin/recoverkv.dbg" > "$out/$name.dbg.gz"
  rm "$stage/$name/bin/recoverkv.dbg"
else
  echo "Building the managed program, which starts more slowly than the native one"
  dotnet publish RecoverKV.Host "${release[@]}" -r "$linux" --self-contained -o "$stage/$name/bin"
fi
glibc=$(packaging/check-glibc.sh "$stage/$name/bin")

# `dotnet tool install recoverkv` finds three packages: a pointer, one for RID, and a portable fallback.
echo "Packing the recoverkv tool"
pack_tool() { dotnet pack RecoverKV.Host "${release[@]}" -o "$out" "-p:ToolPlatform=$rid" "$@"; }
# A package takes all files of this directory, also those of the other kind of program.
rm -rf RecoverKV.Host/bin/Release/net*/"$rid"/publish
if [ "$kind $rid" = "native $linux" ]; then
  pack_tool "${native[@]}" -r "$rid" -p:CopyOutputSymbolsToPublishDirectory=false
  pack_tool "${native[@]}"
  pack_tool -r any
else
  pack_tool
fi

echo "Packing $name.tar.gz"
cp -R hocon docs README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md packaging/recoverkv.service "$stage/$name"
rm -rf "$stage/$name"/docs/samples/*/{bin,obj}
mv "$stage/$name"/bin/{LICENSE,THIRD-PARTY-NOTICES.txt,recoverkv.cdx.json} "$stage/$name"
cp "$stage/$name/recoverkv.cdx.json" "$out/$name.cdx.json"
cp packaging/node.conf "$stage/$name/hocon"
# The manual links to these files by the paths that they have in the repository.
mkdir "$stage/$name/docker"
cp -R docker/monitoring docker/helm "$stage/$name/docker"
rm "$stage/$name/docker/monitoring/alerts.test.yaml"
[ $kind = native ] || more="libstdc++, "
if [ -n "$glibc" ]; then
  echo "The program needs glibc $glibc or later, ${more-}OpenSSL, and CA certificates for S3." \
    > "$stage/$name/REQUIREMENTS.txt"
fi
# The service's user must be able to read the files, whoever built them and with whatever umask.
chmod a-x "$stage/$name"/bin/*.*
chmod -R u=rwX,go=rX "$stage/$name"
fixed=(--uid 0 --gid 0)
if tar --version | grep -q GNU; then
  fixed=(--owner=0 --group=0 --numeric-owner --sort=name "--mtime=@${SOURCE_DATE_EPOCH:-$(date +%s)}")
fi
tar -C "$stage" "${fixed[@]}" -cf - "$name" | gzip -n > "$out/$name.tar.gz"

case $linux in
  linux-x64) architecture=amd64 ;;
  linux-arm64) architecture=arm64 ;;
  *) architecture= ;;
esac
if [ -z "$architecture" ] || ! command -v dpkg-deb > /dev/null; then
  echo "Not packing a Debian package: that needs dpkg-deb, and the platform linux-x64 or linux-arm64"
else
  echo "Packing recoverkv_${version}_$architecture.deb"
  # The published program may be for another platform, so the portable one prints the completion scripts.
  dotnet build RecoverKV.Host "${release[@]}" > /dev/null
  for shell in bash zsh; do
    dotnet run --project RecoverKV.Host -c Release --no-build -- completion $shell > "$stage/$shell"
  done
  packaging/debian/build.sh "$stage/$name" "$stage" "$version" $architecture "$out"
fi

sum=(sha256sum)
command -v sha256sum > /dev/null || sum=(shasum -a 256)
(cd "$out" && shopt -s nullglob && "${sum[@]}" [Rr]ecover[Kk][Vv]*"$version"*.{*nupkg,gz,deb,json} > SHA256SUMS)

echo "The packages, with the $kind program, are in $out:"
ls -1 "$out"
