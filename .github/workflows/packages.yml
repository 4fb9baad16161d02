# Builds the packages on Debian 12, and installs the Debian package on plain images of Debian 12 and 13.
# A tag such as v0.5.0 builds every kind for both architectures, and publishes them as a release.
name: packages

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container: debian:12
    defaults:
      run:
        shell: bash
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates curl systemd
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - uses: dtolnay/rust-toolchain@master
        with:
          toolchain: "1.100"
          targets: aarch64-unknown-linux-gnu
      - run: scripts/install-toolchain python
      - if: github.ref_type != 'tag'
        run: scripts/package amd64 deb archive
      - if: github.ref_type == 'tag'
        run: |
          export RQLITE_VERSION=${GITHUB_REF_NAME#v}
          grep -qxF "## $RQLITE_VERSION" CHANGELOG.md || { echo "CHANGELOG.md lacks $RQLITE_VERSION"; exit 1; }
          scripts/package
      - run: lintian --fail-on error dist/rqlite_*.deb
      - run: |
          dpkg-deb -x dist/rqlite_*_amd64.deb /tmp/unpacked
          packaging/check-unit /tmp/unpacked
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: dist/

  install:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    strategy:
      matrix:
        image: ["debian:12", "debian:13"]
    container: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: dist
      - run: packaging/test-installed dist/rqlite_*_amd64.deb

  publish:
    if: github.ref_type == 'tag'
    needs: install
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: dist
      - name: Take the release notes from the changelog, with absolute links
        run: |
          awk -v heading="## ${GITHUB_REF_NAME#v}" '/^## / { inside = $0 == heading; next } inside' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" >notes.md
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md dist/*
