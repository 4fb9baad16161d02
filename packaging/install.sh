#!/bin/sh
# Usage: install.sh --from <URL or folder> [--to <folder>] [--version <version>] [--static]
#
# Installs rqlited, rqlite, rqbench and rqlite-history from the archive that fits this machine, after
# checking it against SHA256SUMS. Needs no root.
#
#   --from     where the archives and SHA256SUMS are
#   --to       the folder for the programs; ~/.local/bin by default
#   --version  such as 1.2.3; needed only if SHA256SUMS lists several
#   --static   takes the programs that need no library, even if this system has glibc 2.28 or newer
set -eu

die() {
  printf 'install.sh: %s\n' "$*" >&2
  exit 1
}

usage="usage: install.sh --from <URL or folder> [--to <folder>] [--version <version>] [--static]"
programs="rqlited rqlite rqbench rqlite-history"

read_arguments() {
  from='' to=${HOME:+$HOME/.local/bin} version='' kind=''
  while [ $# -gt 0 ]; do
    case $1 in
      --from | --to | --version)
        [ -n "${2:-}" ] || die "$1 needs a value"
        case $1 in
          --from) from=${2%/} ;;
          --to) to=$2 ;;
          --version) version=${2#v} ;;
        esac
        shift
        ;;
      --static) kind=-static ;;
      -h | --help) echo "$usage" && exit ;;
      *) die "'$1' is no option; $usage" ;;
    esac
    shift
  done
  [ -n "$from" ] || die "--from must say where the archives are; $usage"
  [ -n "$to" ] || die "HOME is not set, so --to must name the folder for the programs"
}

has_recent_glibc() {
  # Prints "glibc 2.36", and fails with another C library.
  glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || return 1
  minor=${glibc#glibc 2.}
  [ "${minor%%.*}" -ge 28 ] 2>/dev/null
}

choose_platform() {
  [ "$(uname -s)" = Linux ] || die "there are programs for Linux only, and this is $(uname -s)"
  case $(uname -m) in
    x86_64 | amd64) platform=linux-amd64 ;;
    aarch64 | arm64) platform=linux-arm64 ;;
    *) die "there are programs for amd64 and arm64 only, and this processor is $(uname -m)" ;;
  esac
  # A Raspberry Pi may have a kernel of 64 bits and libraries of 32.
  has_recent_glibc && [ "$(getconf LONG_BIT)" = 64 ] || kind=-static
  platform=$platform$kind
}

fetch() {
  case $from in
    http://* | https://*)
      if command -v curl >/dev/null; then
        curl -fsSL -o "$work/$1" "$from/$1"
      elif command -v wget >/dev/null; then
        wget -q -O "$work/$1" "$from/$1"
      else
        die "downloading takes curl or wget"
      fi
      ;;
    *) cp -- "$from/$1" "$work/$1" ;;
  esac || die "cannot get $from/$1"
}

choose_archive() {
  fetch SHA256SUMS
  versions=$(sed -n "s/^[0-9a-f]\{64\} [ *]rqlite-v\([0-9][0-9A-Za-z.~]*\)-$platform\.tar\.gz\$/\1/p" \
    "$work/SHA256SUMS")
  [ -z "$version" ] || versions=$(echo "$versions" | grep -xF -- "$version") || true
  # shellcheck disable=SC2086  # one word for each version
  set -- $versions
  [ $# -gt 0 ] || die "$from/SHA256SUMS lists no archive ${version:+of version $version }for $platform"
  [ $# -eq 1 ] || die "--version must choose one of these: $*"
  name=rqlite-v$1-$platform
}

unpack_archive() {
  fetch "$name.tar.gz"
  sum=$(sha256sum <"$work/$name.tar.gz")
  grep -qxF -e "${sum%% *}  $name.tar.gz" -e "${sum%% *} *$name.tar.gz" "$work/SHA256SUMS" ||
    die "$name.tar.gz does not have the checksum that SHA256SUMS lists; nothing was installed"
  tar -C "$work" -xzof "$work/$name.tar.gz" || die "$name.tar.gz cannot be unpacked; nothing was installed"
}

# Renaming replaces a program in one step, even one that runs.
install_programs() {
  mkdir -p -- "$to" && staging=$(mktemp -d "$to/.rqlite.XXXXXX") || die "cannot write to $to"
  for program in $programs; do
    [ ! -d "$to/$program" ] || die "$to/$program is a folder; nothing was installed"
    cp "$work/$name/$program" "$staging/" && chmod 755 "$staging/$program" ||
      die "cannot copy $program to $to; nothing was installed"
  done
  for program in $programs; do mv -f "$staging/$program" "$to/"; done
}

# All is done here, at the end, so that a download of this script that is cut short does nothing.
main() {
  read_arguments "$@"
  case $to in /*) ;; *) to=$PWD/$to ;; esac
  choose_platform
  work=$(mktemp -d)
  staging=''
  trap 'rm -rf "$work" ${staging:+"$staging"}' EXIT
  trap 'exit 1' HUP INT TERM
  choose_archive
  unpack_archive
  install_programs
  echo "Installed $(echo "$programs" | sed 's/ /, /g') of $name in $to."
  case :$PATH: in
    *:"$to":*) ;;
    *) echo "That folder is not on your PATH. To add it: export PATH=\"$to:\$PATH\"" ;;
  esac
}

main "$@"
