"""Usage: scripts/python tests/lint/tidy.py [file...]

Runs clang-tidy on the named C and C++ files, or on all that scripts/new-files prints. Parsing the headers
takes most of the time, so files that the build compiles together are checked together. A group that has
passed is skipped until one of its files or settings changes; ~/.cache/rqlite/tidy remembers these groups.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CLANG_TIDY = "clang-tidy-22"
PRESET = "asan"  # has Clang's options, and the fuzzers
INCLUDE_PATH = (ROOT / "src", ROOT / "tests/unit")
PASSED = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "rqlite/tidy"


@dataclass
class Group:
    """The sources of one compilation."""

    options: list[str]
    sources: list[Path]
    checked: set[Path] = field(default_factory=set)  # the files whose findings count


def output_of(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


@cache
def includes_of(file: Path) -> list[Path]:
    found = []
    for name in re.findall(r'^#\s*include "(.+?)"', file.read_text(), re.MULTILINE):
        candidates = (folder / name for folder in (file.parent, *INCLUDE_PATH))
        found += [each.resolve() for each in candidates if each.exists()][:1]
    return found


def with_includes(files: list[Path]) -> set[Path]:
    """Leaves out the headers of libraries."""
    seen = set(files)
    pending = list(files)
    while pending:
        unseen = set(includes_of(pending.pop())) - seen
        seen |= unseen
        pending += unseen
    return seen


def compilations() -> list[Group]:
    output_of("cmake", "--preset", PRESET)
    groups = []
    for entry in json.loads((ROOT / "build" / PRESET / "compile_commands.json").read_text()):
        file = Path(entry["file"])
        # Only the compiler that made a precompiled header can read it.
        command = shlex.split(re.sub(r" -Xclang \S+", "", entry["command"]))
        options = [each for each in command[1:-4] if not each.startswith(("-W", "-f"))]
        if file.parent.name == "unity":
            groups.append(Group(options, includes_of(file)))
        elif not file.is_relative_to(ROOT / "build"):
            groups.append(Group(options, [file]))
    return groups


def groups_for(wanted: set[Path]) -> list[Group]:
    """Reduces the compilations to the wanted sources, and to one other source for each remaining header."""
    groups = compilations()
    unreached = wanted - with_includes([each for group in groups for each in group.sources if each in wanted])
    for group in groups:
        sources, group.sources = group.sources, []
        for source in sources:
            if source in wanted or unreached & with_includes([source]):
                group.sources.append(source)
                unreached -= with_includes([source])
        group.checked = wanted & with_includes(group.sources)
    # A file that no target compiles, such as a library that a test builds.
    for file in sorted(unreached):
        standard = ["-xc++", "-std=c++23"] if file.suffix != ".c" else ["-std=gnu23"]
        groups.append(Group([*standard, *(f"-I{folder}" for folder in INCLUDE_PATH)], [file], {file}))
    return [group for group in groups if group.sources]


def fingerprint(group: Group, version: str) -> str:
    """Does not depend on the clone's location."""
    settings = [folder / ".clang-tidy" for folder in group.sources[0].parents]
    files = [Path(__file__).resolve(), *filter(Path.exists, settings), *sorted(with_includes(group.sources))]
    parts = [version, *group.options, *map(str, sorted(group.checked)), *(each.read_text() for each in files)]
    return hashlib.sha256("\0".join(parts).replace(str(ROOT), "").encode()).hexdigest()


def check(group: Group, version: str) -> str:
    """Returns the findings."""
    passed = PASSED / fingerprint(group, version)
    if passed.exists():
        return ""
    with tempfile.NamedTemporaryFile("w", suffix=group.sources[0].suffix, dir=ROOT / "build") as joined:
        joined.writelines(f'#include "{source}"\n' for source in group.sources)
        joined.flush()
        # Some checks look only at the main file.
        main = str(group.sources[0]) if len(group.sources) == 1 else joined.name
        result = subprocess.run(
            [CLANG_TIDY, "--quiet", "--header-filter=.*",
             "--line-filter=" + json.dumps([{"name": str(file)} for file in group.checked]),
             main, "--", *group.options, "-w", "-fdelayed-template-parsing"],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        return result.stdout or f"{CLANG_TIDY} failed for {group.sources[0]}\n"
    passed.touch()
    return ""


def main(names: list[str]) -> int:
    if names:
        wanted = {Path(name).resolve() for name in names}
    else:
        wanted = {ROOT / name for name in output_of("scripts/new-files", "*.c", "*.cc", "*.h").splitlines()}
    for file in wanted:
        if not file.is_file():
            sys.exit(f"tidy: there is no file {file}")
    version = output_of(CLANG_TIDY, "--version")
    PASSED.mkdir(parents=True, exist_ok=True)
    failed = 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for findings in filter(None, pool.map(lambda group: check(group, version), groups_for(wanted))):
            print(findings, end="", flush=True)
            failed += 1
    print(f"tidy: {len(wanted)} files, {failed} groups with findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
