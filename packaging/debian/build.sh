#!/usr/bin/env bash
# Builds the Debian package from the contents of the tarball, which it installs in /opt/recoverkv.
# Usage: packaging/debian/build.sh CONTENTS COMPLETIONS VERSION ARCHITECTURE OUTPUT_DIRECTORY
set -euo pipefail
contents=$1 completions=$2 version=$3 architecture=$4 out=$5
here=$(dirname "$0")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
umask 022
chmod 755 "$root"

mkdir -p "$root"/{DEBIAN,opt,usr/bin,usr/share/doc/recoverkv}
cp -a "$contents" "$root/opt/recoverkv"
ln -s /opt/recoverkv/bin/recoverkv "$root/usr/bin/"
ln -s /opt/recoverkv/docs "$root/usr/share/doc/recoverkv/manual"
install -m 644 "$contents/LICENSE" "$root/usr/share/doc/recoverkv/copyright"
install -D -m 644 "$contents/recoverkv.service" "$root/lib/systemd/system/recoverkv.service"
install -D -m 644 "$completions/bash" "$root/usr/share/bash-completion/completions/recoverkv"
install -D -m 644 "$completions/zsh" "$root/usr/share/zsh/vendor-completions/_recoverkv"
install -m 755 "$here"/{postinst,prerm} "$root/DEBIAN"
sed "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$(du -sk "$root" | cut -f1)/" "$here/control" \
  > "$root/DEBIAN/control"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$out/recoverkv_${version}_$architecture.deb" > /dev/null
