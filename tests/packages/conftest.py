import functools
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))

from installations import (Installation, built, install_archive, install_deb, install_image,  # noqa: E402
                           install_rpm)
from members import Nodes  # noqa: E402
from systems import make_system  # noqa: E402

if "TEST_PACKAGES_RELEASES" not in os.environ:
    pytest.exit("these tests mount file systems: run them with scripts/test-packages", 2)


@pytest.fixture(scope="session")
def install(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str, str, str], Installation]:
    """Each combination gets a system of its own, once."""
    @functools.cache
    def installation(name: str, kind: str, architecture: str) -> Installation:
        built(kind, architecture)
        folder = tmp_path_factory.mktemp("system")
        if kind == "image":
            return install_image(folder, architecture)
        system = make_system(name, folder, architecture)
        if kind in ("deb", "rpm"):
            return install_deb(system) if kind == "deb" else install_rpm(system)
        return install_archive(system, kind, *["--static"] * (kind == "static" and name != "nolibrary"))

    return installation


@pytest.fixture
def nodes() -> Iterator[Nodes]:
    """For the nodes of a test, which are killed at its end."""
    made = Nodes()
    yield made
    for node in made:
        node.kill()
        print(node.whole_log())  # shown if the test failed
