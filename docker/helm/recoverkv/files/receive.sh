# Fills the volume of a pod from standard input, which is a tar of /tmp/restored. It never replaces data.
set -eu
cd /data
[ ! -e identity ] || { echo "the volume of $NODE already has data" >&2; exit 1; }
rm -rf .received
mkdir .received
tar -xC .received --strip-components=2 "./$NODE"
# A spare without replicas gets an empty directory.
find .received -mindepth 1 -maxdepth 1 ! -name identity -exec mv -t . {} +
sync -f .
[ ! -e .received/identity ] || mv .received/identity .
rmdir .received
sync -f .
echo "$NODE is restored"
