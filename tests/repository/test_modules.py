"""The sources include only what CMakeLists.txt declares, and the layers point one way."""

import re

from tree import FILES, MODULES, lines, text

LAYERS = ["common", "storage", "cluster", "services", "api", "rqlited", "history_tool", "tools"]

# Who may include a foreign header: everything of theirs starts with one of these.
FOREIGN = {
    "sqlite3.h": ("src/storage/sqlite/",),
    "curl/curl.h": ("src/common/curl/",),
    "histedit.h": ("src/tools/terminal/line_editor.cc",),
    "storage/raft/core_abi.h": ("src/storage/raft/core.cc",),
    "boost/": ("src/common/net/", "src/common/base/text_encoding.cc"),
    "openssl/": ("src/common/net/", "src/common/age/", "src/services/backup/", "src/api/auth/",
                 "src/services/history/", "src/common/curl/aws_signature.cc"),
    "archive": ("src/storage/sqlite/",),
    "zlib.h": ("src/common/base/", "src/storage/sqlite/"),
    "crypt.h": ("src/api/auth/",),
    "simdjson": ("src/common/json/", "src/cluster/discovery/", "src/cluster/membership/", "src/api/",
                 "src/tools/"),
    "resolv.h": ("src/cluster/discovery/",),
    "arpa/nameser.h": ("src/cluster/discovery/",),
}

SOURCES = [name for name in FILES if re.match(r"src/.*\.(h|cc)$", name)]


def includes():
    """Every #include of the sources as (file, line number, opening quote, header)."""
    for name in SOURCES:
        for number, line in lines(name):
            if match := re.match(r'\s*#\s*include\s*([<"])([^>"]+)', line):
                yield name, number, *match.groups()


def module_of(path):
    return next(name for name, folder in MODULES.items() if path.startswith(folder + "/"))


def declared():
    """The modules in the order of CMakeLists.txt, each with those that it uses."""
    found = re.findall(r"^rqlite_module\((?:\w+/)?(\w+)(?:\s+USES((?:\s+[a-z]+)+))?",
                       text("CMakeLists.txt"), re.M)
    return {name: uses.split() for name, uses in found}


def layer_of(module):
    return MODULES[module].split("/")[1]


def test_every_folder_of_src_is_a_layer_of_declared_modules():
    assert sorted(declared()) == sorted(MODULES)
    layers = [layer_of(module) for module in declared()]
    assert layers == sorted(layers, key=LAYERS.index)


def test_module_uses_only_modules_that_are_declared_before_it():
    seen = set()
    for module, uses in declared().items():
        assert set(uses) <= seen, module
        seen.add(module)


def test_tools_use_nothing_of_the_server_but_sqlite():
    for module, uses in declared().items():
        if layer_of(module) == "tools":
            assert {each for each in uses if layer_of(each) not in ("common", "tools")} <= {"sqlite"}, module


def test_modules_include_exactly_what_they_declare():
    included = {module: set() for module in MODULES}
    for name, _, quote, header in includes():
        if quote == '"':
            included[module_of(name)].add(module_of(f"src/{header}"))
    for module, uses in declared().items():
        assert included[module] - {module} == set(uses), module


def test_other_modules_do_not_see_how_entries_are_applied():
    """Or each change there would compile them again."""
    included = {name: [] for name in SOURCES}
    for name, _, quote, header in includes():
        if quote == '"':
            included[name].append(f"src/{header}")
    precompiled = "cmake/precompiled.h"
    included[precompiled] = ["src/" + each for each in re.findall('"(.*\\.h)"', text(precompiled))]
    paths = [[name] for name in included if not name.startswith("src/storage/replica/")]
    seen = set()
    while paths:
        path = paths.pop()
        assert not path[-1].startswith("src/storage/replica/apply/"), " includes ".join(path)
        paths += [path + [each] for each in included[path[-1]] if each not in seen]
        seen.update(included[path[-1]])


def test_own_headers_are_included_by_path_from_src():
    missing = [f"{name}:{number}: {header}" for name, number, quote, header in includes()
               if quote == '"' and f"src/{header}" not in FILES]
    assert not missing, "\n".join(missing)


def test_foreign_headers_are_included_only_in_their_modules():
    breaches = [f"{name}:{number}: {header}" for name, number, _, header in includes()
                for foreign, owners in FOREIGN.items()
                if header.startswith(foreign) and not name.startswith(owners)]
    assert not breaches, "\n".join(breaches)


def test_headers_begin_with_pragma_once():
    for name in SOURCES:
        if name.endswith(".h"):
            code = [line for _, line in lines(name) if line.strip() and not line.startswith("//")]
            assert code[0] == "#pragma once", name


def test_sources_include_the_header_that_has_fmt_join_from_version_11_on():
    has_header = {name for name, _, _, header in includes() if header == "fmt/ranges.h"}
    uses = {name for name in SOURCES for _, line in lines(name) if "fmt::join" in line}
    assert uses <= has_header
