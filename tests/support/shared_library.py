"""Compiles the shared libraries that tests load into a node."""

import os
import subprocess


def compile_library(source, path):
    subprocess.run([os.environ.get("CC", "gcc"), "-shared", "-fPIC", "-O1", "-o", path, source], check=True)
    return path
