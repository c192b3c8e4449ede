#!/usr/bin/env python3
"""Assembles .NET for Windows from NuGet's runtime packs, and adds Windows launchers to the ordinary, portable build.

Usage: assemble.py DIR SPECS_DLL

DIR gets dotnet/, powershell/, controls/controls.exe, program/recoverkv.exe and specs/xunit.console.exe.
"""
import hashlib
import json
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
OUTPUT = "bin/Debug/net10.0"


def package(name: str) -> Path:
    project = json.loads((HERE / "controls/obj/project.assets.json").read_text())["project"]
    versions = {each["name"]: each["version"] for each in project["frameworks"]["net10.0"]["downloadDependencies"]}
    return Path(project["restore"]["packagesPath"], name.lower(), versions[name].strip("[]").split(",")[0])


def add_runtime(root: Path) -> None:
    for framework in ("Microsoft.NETCore.App", "Microsoft.AspNetCore.App", "Microsoft.WindowsDesktop.App"):
        pack = package(f"{framework}.Runtime.win-x64")
        for file in [*pack.glob("runtimes/*/lib/*/*.*"), *pack.glob("runtimes/*/native/*")]:
            directory = root / ("host/fxr" if file.name == "hostfxr.dll" else f"shared/{framework}") / pack.name
            directory.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, directory)


def add_program(build: Path, directory: Path, name: str) -> None:
    """As the SDK does, this writes the name of the assembly over the placeholder in the application host."""
    shutil.copytree(build, directory)
    host = (package("Microsoft.NETCore.App.Host.win-x64") / "runtimes/win-x64/native/apphost.exe").read_bytes()
    placeholder = hashlib.sha256(b"foobar").hexdigest().encode()
    launcher = directory / f"{name}.exe"
    launcher.write_bytes(host.replace(placeholder, f"{name}.dll".encode().ljust(len(placeholder), b"\0")))
    launcher.chmod(0o755)


def add_specs(specs: Path, directory: Path) -> None:
    """xunit's console runner gets the dependencies and the runtime settings of the specs, as a test host does."""
    add_program(specs.parent, directory, "xunit.console")
    runner = list(package("xunit.runner.console").glob("tools/net6.0/*.dll"))
    for file in runner:
        shutil.copy(file, directory)
    deps = json.loads(specs.with_suffix(".deps.json").read_text())
    libraries = deps["targets"][deps["runtimeTarget"]["name"]]
    next(iter(libraries.values()))["runtime"].update({file.name: {} for file in runner})
    (directory / "xunit.console.deps.json").write_text(json.dumps(deps))
    shutil.copy(specs.with_suffix(".runtimeconfig.json"), directory / "xunit.console.runtimeconfig.json")


if __name__ == "__main__":
    out, assembly = map(Path, sys.argv[1:])
    add_runtime(out / "dotnet")
    shutil.copytree(package("PowerShell") / "tools/net10.0/any", out / "powershell")
    add_program(HERE / "controls" / OUTPUT, out / "controls", "controls")
    add_program(HERE.parents[1] / "RecoverKV.Host" / OUTPUT, out / "program", "recoverkv")
    add_specs(assembly, out / "specs")
