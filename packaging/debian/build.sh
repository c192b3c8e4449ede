#!/usr/bin/env bash
# Builds the Debian package from the contents of the tarball, which it installs in /usr/lib/recoverkv.
# Usage: packaging/debian/build.sh CONTENTS COMPLETIONS VERSION ARCHITECTURE OUTPUT_DIRECTORY
set -euo pipefail
contents=$1 completions=$2 version=$3 architecture=$4 out=$5
here=$(dirname "$0")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
umask 022
chmod 755 "$root"

# The project has no address of its own.
maintainer="${DEBFULLNAME:-RecoverKV contributors} <${DEBEMAIL:-recoverkv@example.invalid}>"
glibc=$(grep -oP 'glibc \K[0-9.]+' "$contents/REQUIREMENTS.txt")
doc=$root/usr/share/doc/recoverkv

mkdir -p "$root"/{DEBIAN,usr/bin,usr/lib,lib/systemd/system} "$doc"
cp -a "$contents" "$root/usr/lib/recoverkv"
ln -s ../lib/recoverkv/bin/recoverkv "$root/usr/bin/"
ln -s ../../../lib/recoverkv/docs "$doc/manual"
{
  cat "$contents/LICENSE"
  echo
  echo "The third-party software in the program, its copyrights and its licenses are in"
  echo "/usr/lib/recoverkv/THIRD-PARTY-NOTICES.txt."
  echo "The Apache License 2.0 is in /usr/share/common-licenses/Apache-2.0."
} > "$doc/copyright"
printf 'recoverkv (%s) stable; urgency=medium\n\n  * See /usr/lib/recoverkv/CHANGELOG.md.\n\n -- %s  %s\n' \
  "$version" "$maintainer" "$(date -Ru -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}")" | gzip -9n > "$doc/changelog.gz"
sed 's|/opt/recoverkv|/usr/lib/recoverkv|g' "$contents/recoverkv.service" > "$root/lib/systemd/system/recoverkv.service"
install -D -m 644 "$completions/bash" "$root/usr/share/bash-completion/completions/recoverkv"
install -D -m 644 "$completions/zsh" "$root/usr/share/zsh/vendor-completions/_recoverkv"
install -m 755 "$here"/{postinst,prerm,postrm} "$root/DEBIAN"
(cd "$root" && find lib usr -type f -exec md5sum {} + | sort -k 2 > DEBIAN/md5sums)
# In KiB. What du reports depends on the file system.
size=$(find "$root" -type f -printf '%s\n' | awk '{ n += int(($1 + 1023) / 1024) } END { print n }')
sed -e "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/" \
  -e "s/@GLIBC@/$glibc/; /@MAINTAINER@/c Maintainer: $maintainer" "$here/control" > "$root/DEBIAN/control"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$out/recoverkv_${version}_$architecture.deb" > /dev/null
