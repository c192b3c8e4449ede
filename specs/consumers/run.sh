#!/usr/bin/env bash
# Builds and runs ordinary applications on the packed libraries, outside the repository.
# Usage: specs/consumers/run.sh PACKAGES [PORT]
set -euo pipefail
packages=$(realpath "$1") port=${2:-14761}
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$(dirname "$0")"/*/ "$work"
cd "$work"
# With clang installed, later builds of the program would be linked differently.
dpkg -s gcc libc6-dev zlib1g-dev unzip > /dev/null 2>&1 \
  || { apt-get update -qq && apt-get install -y -qq gcc libc6-dev zlib1g-dev unzip; }

version=$(basename "$packages"/RecoverKV.Server.*.nupkg .nupkg)
version=${version#RecoverKV.Server.}
# The machine's cache is only read, and without RecoverKV, of which it may hold another build.
restored=$(dotnet nuget locals global-packages --list --force-english-output | sed 's/^.*global-packages: //')
mkdir cached
find "$restored" -mindepth 1 -maxdepth 1 ! -iname 'recoverkv*' -exec ln -s -t cached {} +
export NUGET_PACKAGES=$work/packages
cat > Directory.Build.props <<END
<Project>
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <InvariantGlobalization>true</InvariantGlobalization>
    <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
    <NuGetAudit>false</NuGetAudit>
    <RecoverKV>$version</RecoverKV>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$work/cached</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
</Project>
END

# Fails if its input has a line that matches.
none() { ! grep -E "$@"; }
for package in "$packages"/RecoverKV.*.nupkg; do unzip -qo "$package" '*.nuspec'; done
grep -h 'dependency id="RecoverKV' ./*.nuspec | none -v "version=\"\[$version\]\""
none '<dependency ' RecoverKV.Client.nuspec
none AspNetCore RecoverKV.Client.{Akka,Extensions,DistributedLock}.nuspec
none Ceen RecoverKV.Client.Akka.Management.nuspec

dotnet publish Native -o native -v quiet
dotnet run --project Web -- "$port" "$work/native/Native"
"$root/.ci/specs" "$work/tests.trx" Tests
# A pre-release, or a library of a later .NET.
none '^    "([^"/]+/[0-9.]+-|(Microsoft\.(Data|Extensions)|System)[^"/]*/1[1-9]\.)' ./*/obj/project.assets.json
