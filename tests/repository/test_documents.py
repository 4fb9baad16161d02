"""The documents about the code name only files that exist."""

import fnmatch
import os
import re

import pytest

from tree import FILES, MODULES, text

MODULE_READMES = [f"{folder}/README.md" for folder in MODULES.values()]
# test_hazard_table.py checks hazards.md, which also names files of a data directory.
INTERNALS = [name for name in FILES if name.startswith("docs/internals/") and not name.endswith("hazards.md")]
DOCUMENTS = ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", *INTERNALS, *MODULE_READMES]

FOLDERS = {folder for name in FILES
           for folder in (name[:i] for i, c in enumerate(name) if c == "/")}
TOP = {folder.split("/")[0] for folder in FOLDERS} | set(MODULES)
FOREIGN = {"sqlite3.h"}  # headers that are not ours to check


def named_paths(document):
    """What the document names as a path of this project: in backquotes, or as a link's target."""
    # Blocks of code show commands and what they print, not our files.
    prose = re.sub(r"^```.*?^```", "", text(document), flags=re.M | re.S)
    for name in re.findall(r"`([^`\n]+)`|\]\(([^)#\s]+)", prose):
        name = "".join(name)
        if not re.fullmatch(r"[\w.*/-]+", name) or name.startswith(("/", "build/", "data/")):
            continue  # a command, a URL, a flag; a path of HTTP; what a build or a node makes
        a_file = re.search(r"\.(h|cc|md|py|rs|cmake|toml|json|lua)$", name)
        if (a_file or name.split("/")[0] in TOP and "/" in name) and name not in FOREIGN:
            yield name


def exists(name, document):
    """Modules name their own files and tests shortly; anything else goes by the end of its path."""
    path = os.path.normpath(name)
    if name.endswith("/") and path in MODULES:
        return True
    if "/" not in path and document.startswith("src/"):
        folder = os.path.dirname(document)
        places = [f"{folder}/{path}", f"tests/unit/{os.path.basename(folder)}/{path}", path]
    else:
        places = [path, f"*/{path}", os.path.normpath(f"{os.path.dirname(document)}/{path}")]
    return any(fnmatch.filter(FILES, place) or fnmatch.filter(FOLDERS, place) for place in places)


@pytest.mark.parametrize("document", DOCUMENTS)
def test_document_names_only_existing_files(document):
    assert document in FILES, f"{document} is missing"
    missing = [name for name in named_paths(document) if not exists(name, document)]
    assert not missing, f"{document} names {missing}"


def test_unit_test_is_named_after_header_of_its_module():
    for name in FILES:
        if not (match := re.fullmatch(r"tests/unit/(\w+)/(\w+)_test\.cc", name)):
            continue
        if match[1] not in MODULES:
            continue
        folder, noun = MODULES[match[1]], match[2]
        words = noun.split("_")
        headers = [f"/{'_'.join(words[:count])}.h" for count in range(1, len(words) + 1)]
        if not any(file.startswith(f"{folder}/") and file.endswith(tuple(headers)) for file in FILES):
            assert f"{noun}_test.cc" in text(f"{folder}/README.md"), (
                f"{name} names no header of its module: rename or move it, or say in {folder}/README.md "
                "what it shows")
