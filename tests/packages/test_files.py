"""What can be seen of the files without installing them."""

import json
import re
import tarfile
from pathlib import Path

import pytest

from installations import DIST, built
from node import ROOT
from systems import ARCHITECTURES, run

each_architecture = pytest.mark.parametrize("architecture", ARCHITECTURES)


def test_every_file_has_its_checksum() -> None:
    checked = re.findall(r"^(.*): OK$", run("sha256sum", "--check", "SHA256SUMS", cwd=DIST), re.M)
    assert {*checked, "SHA256SUMS"} == {file.name for file in DIST.iterdir()}


@each_architecture
def test_debian_package_passes_lintian_and_systemd(architecture: str, tmp_path: Path) -> None:
    package = built("deb", architecture)
    run("lintian", "--fail-on", "error", package)
    assert run("dpkg-deb", "--field", package, "Depends") == "adduser, libc6 (>= 2.28)\n"
    run("dpkg-deb", "--extract", package, tmp_path)
    run(ROOT / "packaging/check-unit", tmp_path)


@each_architecture
def test_rpm_package_needs_only_what_glibc_2_28_provides(architecture: str) -> None:
    needed = run("rpm", "--query", "--requires", "--package", built("rpm", architecture)).splitlines()
    libraries = (ROOT / "build/toolchain" / architecture / "glibc/lib64").glob("*-2.28.so")
    provided = run("/usr/lib/rpm/elfdeps", "--provides", *libraries).splitlines()
    assert "libc.so.6(GLIBC_2.28)(64bit)" in needed
    assert {name for name in needed if name not in provided and not name.startswith("rpmlib(")} == {
        "/bin/sh", "/usr/sbin/groupadd", "/usr/sbin/useradd",
        *(name for name in needed if name.startswith("config(rqlite)"))}


@each_architecture
@pytest.mark.parametrize("kind", ["archive", "static"])
def test_bill_of_materials_agrees_with_the_program(kind: str, architecture: str) -> None:
    name = built(kind, architecture).name.removesuffix(".tar.gz")
    with tarfile.open(built(kind, architecture)) as archive:
        files = {member.name.removeprefix(f"{name}/"): archive.extractfile(member).read()
                 for member in archive if member.isfile()}
    assert files["sbom.cdx.json"] == (DIST / f"{name}.cdx.json").read_bytes()
    components = json.loads(files["sbom.cdx.json"])["components"]
    versions = {each["name"]: each["version"].split("-")[0] for each in components}
    for library, text in {"OpenSSL": "OpenSSL {} ", "curl": "libcurl/{}", "SQLite": "{}\0",
                          "raft": "raft-{}/"}.items():
        assert text.format(versions[library]).encode() in files["rqlited"], library
    assert ("glibc" in versions) == ("licenses/libc6" in files) == (kind == "static")
    documented = (ROOT / "docs/reference/contained-libraries.md").read_text()
    assert not [name for name in versions if not re.search(rf"[|,] {re.escape(name)}( \||,)", documented)]


def test_index_has_the_image_of_each_processor() -> None:
    index = json.loads(run("skopeo", "inspect", "--raw", f"oci-archive:{built('index')}"))
    assert [each["platform"] for each in index["manifests"]] == [
        {"architecture": architecture, "os": "linux"} for architecture in ARCHITECTURES]
    for architecture, each in zip(ARCHITECTURES, index["manifests"]):
        single = json.loads(run("skopeo", "inspect", f"oci-archive:{built('image', architecture)}"))
        assert (single["Digest"], single["Architecture"]) == (each["digest"], architecture)
