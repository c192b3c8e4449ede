"""A stand-in for the DNS of one namespace, with a cache on each machine."""
import time

MACHINES = 3


class Dns:
    """Writes a hosts file for each machine. Its cache serves the pods' old addresses, and no new name, until it
    expires. The caches expire in turn. The name of a service leads to its present endpoints, as a cluster IP does."""

    def __init__(self, namespace, cache_seconds):
        self.namespace, self.cache_seconds = namespace, cache_seconds
        self.caches, self.periods = [{}] * MACHINES, [None] * MACHINES
        for machine in range(MACHINES):
            (self.etc(machine) / "recoverkv").mkdir(parents=True)
            (self.etc(machine) / "nsswitch.conf").write_text("hosts: files\n")
            (self.etc(machine) / "host.conf").write_text("multi on\n")

    def etc(self, machine):
        return self.namespace.folder / f"etc{machine % MACHINES}"

    def is_known_everywhere(self, address):
        return all(address in cache.values() for cache in self.caches)

    def publish(self):
        services, pods = [("localhost", "127.0.0.1")], {}
        for service in self.namespace.api("GET", "endpoints")["items"]:
            domain = f"{service['metadata']['name']}.{self.namespace.name}.svc.cluster.local"
            for address in (entry for subset in service.get("subsets", []) for entry in subset.get("addresses", [])):
                services.append((domain, address["ip"]))
                if "hostname" in address:
                    pods[f"{address['hostname']}.{domain}"] = address["ip"]
        for machine in range(MACHINES):
            period = int(time.monotonic() / self.cache_seconds + machine / MACHINES)
            if period != self.periods[machine]:
                self.caches[machine], self.periods[machine] = pods, period
            new = self.etc(machine) / "hosts.new"
            new.write_text("".join(f"{ip} {name}\n" for name, ip in [*services, *self.caches[machine].items()]))
            new.replace(self.etc(machine) / "hosts")
