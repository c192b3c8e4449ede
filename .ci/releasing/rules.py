"""What a release requires of each check. A name also stands for its group. A check that is not named here measures
time, is a check of safety, and has every file as its input."""
import re
from collections.abc import Iterable
from fnmatch import fnmatchcase

from .repository import changed_files, text_at

# A result of these counts only for the version and the product code on which it ran.
NEVER_CARRIED = "simulation pool-simulation chaos locks crash-points links memory heap vm-power-cuts upgrade".split()
# Other processes make these slower, but cannot change their outcome.
UNTIMED = "comparison workflows site model simulation pool-simulation vm-lintian vm-arm64".split()
# No failure of these can mean that data was lost or wrong, so it needs no cause.
NOT_SAFETY = "first-calls comparison workflows site aspire vm-lintian".split()

# Inputs are patterns of paths, in which * also matches a slash. The last match decides, and ! excludes.
PRODUCT = "* !specs/* !docs/* !*.md !.ci/* !.github/* !packaging/api/* !packaging/site/* !*/PublicAPI.*.txt"
SIMULATOR = f"{PRODUCT} specs/RecoverKV.Simulation/*"
CHAOS = f"{SIMULATOR} specs/RecoverKV.Chaos/*"
SPECS = f"{PRODUCT} .ci/specs specs/*.props specs/RecoverKV.* docs/samples/*"
HARNESSES = f"{SPECS} !*Spec.cs specs/RecoverKV.Specs/Etcd/KubernetesSpec.cs"
PAGES = "docs/* !docs/internals/* !docs/reference/performance.md"
MACHINES = f"{PRODUCT} specs/vm/* specs/deploy/steps.sh"
INPUTS = {
    "chaos flood heap locks crash-points": CHAOS,
    "simulation": SIMULATOR,
    "pool-simulation": f"{SIMULATOR} specs/RecoverKV.PoolSimulation/*",
    "fuzzing": f"{SIMULATOR} specs/RecoverKV.Fuzz/* specs/RecoverKV.Specs/Archive/format-1/*",
    "differential": f"{SIMULATOR} specs/RecoverKV.Differential/* specs/etcd-3.5.sh",
    "memory": f"{HARNESSES} specs/RecoverKV.Specs/Memory/*",
    "overload": f"{HARNESSES} specs/RecoverKV.Specs/Overload/*",
    "soak": f"{HARNESSES} specs/RecoverKV.Specs/Soak/*",
    "upgrade": f"{HARNESSES} specs/RecoverKV.Specs/Release/Upgrade/* specs/released-client/*",
    "five-nodes disposal spaces": SPECS,
    "injected-bugs": f"{SPECS} .ci/build specs/injected-bugs.sh",
    "variants first-calls managed": f"{SPECS} specs/* {PAGES} README.md",
    "packages": f"{HARNESSES} {PAGES} .ci/packages specs/consumers/* specs/tour/* */TourSpec.cs *README.md",
    "links": f"{PRODUCT} .ci/build specs/slow-links.py",
    "patroni": f"{PRODUCT} specs/patroni-failover.py",
    "etcd-suite": f"{PRODUCT} specs/etcd-e2e/*",
    "aspire": f"{PRODUCT} .ci/build specs/aspire.sh docs/samples/*",
    "kubernetes": f"{CHAOS} .ci/build specs/helm/* docs/operate/kubernetes.md",
    "deploy recipes": f"{CHAOS} .ci/build specs/deploy/* specs/etcd-3.5.sh docs/operate/*",
    "vm-container vm-power-cuts": MACHINES,
    "vm-systemd": f"{MACHINES} docs/operate/deploy.md",
    "vm-arm64": f"{MACHINES} specs/tour/* docs/tour.md",
    "model": "specs/model/*",
    "comparison": "specs/etcd-bench/*",
    "workflows": ".github/*",
}


def is_among(check: str, names: Iterable[str]) -> bool:
    return any(f"{check}-".startswith(f"{name}-") for name in names)


def have_changed(inputs: str, old: str, new: str) -> bool:
    def is_input(path: str) -> bool:
        matches = [pattern for pattern in inputs.split() if fnmatchcase(path, pattern.lstrip("!"))]
        return bool(matches) and not matches[-1].startswith("!")

    files = changed_files(old, new)
    return files is None or any(map(is_input, files))


def definition(check: str, commit: str) -> set[str]:
    """The check's function in .ci/full, and those that it names, directly or not."""
    found = re.finditer(r"^([\w-]+)\(\) \{(?:\n(?:.*\n)*?\}|.*)$", text_at(commit, ".ci/full"), re.MULTILINE)
    functions, used, names = {function[1]: function[0] for function in found}, set(), [check]
    while names:
        if body := functions.pop(names.pop(), None):
            used.add(body)
            names += re.findall(r"[\w-]+", body)
    return used


def inputs_have_changed(check: str, old: str, new: str) -> bool:
    inputs = next((inputs for names, inputs in INPUTS.items() if is_among(check, names.split())), "*")
    if is_among(check, NEVER_CARRIED) and have_changed(PRODUCT, old, new):
        return True
    return have_changed(inputs, old, new) or definition(check, old) != definition(check, new)
