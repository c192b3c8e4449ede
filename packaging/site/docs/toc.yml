- { name: Contents, href: ../../../docs/README.md }
- name: Start
  expanded: true
  items:
    - { name: Overview, href: ../../../README.md }
    - { name: Three nodes and a remote actor, href: ../../../docs/three-nodes.md }
    - { name: Tour, href: ../../../docs/tour.md }
    - { name: Concepts, href: ../../../docs/concepts.md }
    - { name: Guarantees, href: ../../../docs/guarantees.md }
    - { name: Compared with etcd, href: ../../../docs/comparison.md }
- name: Use
  items:
    - { name: Command line, href: ../../../docs/use/cli.md }
    - { name: .NET client, href: ../../../docs/use/client.md }
    - { name: ASP.NET Core, href: ../../../docs/use/dotnet.md }
    - { name: Recipes, href: ../../../docs/use/recipes.md }
    - { name: Akka.NET, href: ../../../docs/use/actors.md }
    - { name: Embedding and tests, href: ../../../docs/use/embedding.md }
    - { name: etcd's API, href: ../../../docs/use/etcd.md }
    - { name: "Go, Python and Node.js", href: ../../../docs/use/languages.md }
    - { name: Migrating from etcd, href: ../../../docs/use/migrating.md }
    - { name: Original clients, href: ../../../docs/use/original-clients.md }
- name: Operate
  items:
    - { name: Deploy, href: ../../../docs/operate/deploy.md }
    - { name: Kubernetes, href: ../../../docs/operate/kubernetes.md }
    - { name: Replace kubeadm's etcd, href: ../../../docs/operate/kubeadm.md }
    - { name: Replace Patroni's etcd, href: ../../../docs/operate/patroni.md }
    - { name: Proxies, href: ../../../docs/operate/proxies.md }
    - { name: Members and the pool, href: ../../../docs/operate/members.md }
    - { name: Key spaces, href: ../../../docs/operate/spaces.md }
    - { name: Capacity and files, href: ../../../docs/operate/capacity.md }
    - { name: Why writes are slow, href: ../../../docs/operate/latency.md }
    - { name: Several regions, href: ../../../docs/operate/regions.md }
    - { name: Monitoring, href: ../../../docs/operate/monitoring.md }
    - { name: Web console, href: ../../../docs/operate/console.md }
    - { name: Continuous backup, href: ../../../docs/operate/backup.md }
    - { name: Recovery, href: ../../../docs/operate/recovery.md }
    - { name: Security, href: ../../../docs/operate/security.md }
    - { name: Upgrading, href: ../../../docs/operate/upgrading.md }
- name: Reference
  items:
    - { name: Commands, href: ../../../docs/reference/commands.md }
    - { name: JSON fields, href: ../../../docs/reference/json.md }
    - { name: Configuration, href: ../../../docs/reference/configuration.md }
    - { name: Limits, href: ../../../docs/reference/limits.md }
    - { name: Log events, href: ../../../docs/reference/logs.md }
    - { name: Performance, href: ../../../docs/reference/performance.md }
- name: Internals
  items:
    - { name: Architecture, href: ../../../docs/internals/architecture.md }
    - { name: Protocol, href: ../../../docs/internals/protocol.md }
    - { name: State machine, href: ../../../docs/internals/state-machine.md }
    - { name: Storage, href: ../../../docs/internals/storage.md }
    - { name: Fronts, href: ../../../docs/internals/fronts.md }
    - { name: Key spaces, href: ../../../docs/internals/spaces.md }
    - { name: Runtime and client, href: ../../../docs/internals/runtime.md }
    - { name: The native program, href: ../../../docs/internals/native.md }
    - { name: Testing, href: ../../../docs/internals/testing.md }
    - { name: Results, href: ../../../docs/internals/results.md }
