"""A stand-in for a sync of Argo CD: it renders the chart without the cluster, and runs every hook but those of
rollbacks and deletions."""
import json

from kubernetes import wait_for


def render(namespace, chart, values):
    text = namespace.kubectl("create", "--dry-run=client", "--validate=false", "-o", "json", "-f", "-",
                             stdin=namespace.helm("template", "recoverkv", chart, *values))
    while text := text.lstrip():
        resource, end = json.JSONDecoder().raw_decode(text)
        text = text[end:]
        yield resource


def annotation(resource, name):
    return resource["metadata"].get("annotations", {}).get(f"helm.sh/{name}", "")


def apply(namespace, resources):
    namespace.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": resources}))


def wait_for_job(namespace, name):
    def status():
        return namespace.api("GET", f"jobs/{name}", group="apis/batch/v1")["status"]

    wait_for(name, lambda: status().keys() & {"succeeded", "failed"})
    assert "succeeded" in status(), f"the hook {name} has failed"


def run_hooks(namespace, resources, phase):
    hooks = [resource for resource in resources
             if {f"{phase}-install", f"{phase}-upgrade"} & set(annotation(resource, "hook").split(","))]
    for hook in sorted(hooks, key=lambda hook: int(annotation(hook, "hook-weight"))):
        apply(namespace, [hook])
        if hook["kind"] == "Job":
            wait_for_job(namespace, hook["metadata"]["name"])
    namespace.kubectl("delete", *(f"{hook['kind']}/{hook['metadata']['name']}" for hook in hooks))


def sync(namespace, chart, values, becomes_healthy=True):
    resources = list(render(namespace, chart, values))
    run_hooks(namespace, resources, "pre")
    apply(namespace, [resource for resource in resources if not annotation(resource, "hook")])
    if becomes_healthy:
        namespace.kubectl("rollout", "status", "statefulset/recoverkv", "--timeout=10m")
        run_hooks(namespace, resources, "post")
