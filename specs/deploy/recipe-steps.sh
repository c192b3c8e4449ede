# What the checks of recipes.sh have in common.
. "$here/machines.sh"
. "$here/steps.sh"

admin() { on 100 "set -eo pipefail; $*"; }

# Starts the administrator's machine with the package, and three that are named $1 and a number.
start_machines() {
  start_network
  for i in 100 1 2 3; do start_machine $i; done
  for i in 1 2 3; do ln -s "10.0.0.$i" "$work/machines/$1$i"; done
  admin "cp $work/*.deb . && dpkg -i *.deb > /dev/null"
}

# The first block in the language $1 on the page $2.
block() { awk -v start="\`\`\`$1" '/^```/ {if (inside) exit; inside = ($0 == start); next} inside' \
  "$checkout/docs/operate/$2.md"; }

# Runs the commands under the heading $1 of the page $2. A loop does not fail by itself, so its steps must not either.
follow() { admin "$(commands "$1" "$2" | sed 's/^done/  [ $? -eq 0 ] || exit\n&/')"; }
