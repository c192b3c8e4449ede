#!/usr/bin/env bash
# Prints the newest patch of the .NET runtime whose packages restore for a native build. An SDK knows only the patch
# that was current at its own release, which is the result if nothing newer restores.
# Usage: packaging/newest-runtime.sh [RID]
set -euo pipefail
host=$(cd "$(dirname "$0")/../RecoverKV.Host" && pwd)
property() { dotnet msbuild "$host" "-getProperty:$1"; }
own=$(property NETCoreSdkPortableRuntimeIdentifier) bundled=$(property BundledNETCoreAppPackageVersion)
rid=${1:-$own} major=${bundled%.*}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

restores() {
  echo "<Project Sdk='Microsoft.NET.Sdk'><PropertyGroup><TargetFramework>net$major</TargetFramework></PropertyGroup>
    <ItemGroup>$1</ItemGroup></Project>" > "$work/probe.csproj"
  dotnet restore "$work" -p:NuGetAudit=false > /dev/null
}

newest=$bundled
if restores "<PackageReference Include='Microsoft.DotNet.ILCompiler' Version='$major.*' />"; then
  newest=$(sed -n 's|.*"Microsoft.DotNet.ILCompiler/\([0-9.]*\)".*|\1|p' "$work/obj/project.assets.json" | sed -n 1p)
fi
packs="Microsoft.DotNet.ILCompiler;runtime.$own.Microsoft.DotNet.ILCompiler"
packs+=";Microsoft.NETCore.App.Runtime.NativeAOT.$rid;Microsoft.NETCore.App.Runtime.$rid"
packs+=";Microsoft.AspNetCore.App.Runtime.$rid"
for ((patch = ${newest##*.}; patch > ${bundled##*.}; patch--)); do
  if restores "<PackageDownload Include='$packs' Version='[$major.$patch]' />"; then echo "$major.$patch"; exit; fi
done
echo "$bundled"
