# Waits until the cluster serves, and with AUTH until it refuses clients that are no users. The setting initial-root has
# no effect on a cluster that has had users, which would otherwise stay open unnoticed.
until recoverkv member list; do sleep 1; done
[ -z "$AUTH" ] || until recoverkv auth status --json | grep -q '"enabled":true'; do
  echo "auth.enabled is set, but authentication is disabled. If that lasts after the pods have restarted, run"
  echo "'recoverkv user add admin --no-password --role root' and 'recoverkv auth enable' as admin."
  sleep 5
done
